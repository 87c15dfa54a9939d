#include "node/store/engines.h"

#include "node/base/assertion.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct gs_store_engine engines[] = {
    {
        .name = "sqlite",
        .prefixes = {"sqlite:"},
        .file_suffixes = (const char *const[]){"", "-wal", "-shm", ".lock", NULL},
        .audit_file = "audit.db",
        .open = gs_sqlite_open,
        .find = gs_sqlite_find,
        .open_audit = gs_audit_sqlite_open,
        .scan_audit = gs_audit_sqlite_scan,
        .check = gs_sqlite_check,
        .look = gs_sqlite_look,
        .visit_derived = gs_sqlite_visit_derived,
        .look_notes = gs_sqlite_look_notes,
        .strip_asides = gs_sqlite_strip_asides,
        .dump = gs_sqlite_dump,
        .dump_file = "store.db",
        .restore = &gs_sqlite_restore,
    },
    {
        .name = "postgres",
        .prefixes = {"postgres://", "postgresql://"},
        .is_server = true,
        .rebuild_hint = "rebuild the derived tables: see docs/operations/postgresql.md, \"Rebuild the tables\"",
        .open = gs_postgres_open,
        .find = gs_postgres_find,
        .open_audit = gs_audit_postgres_open,
        .scan_audit = gs_audit_postgres_scan,
        .look = gs_postgres_look,
        .visit_derived = gs_postgres_visit_derived,
        .look_notes = gs_postgres_look_notes,
        .open_books = gs_postgres_open_books,
        .open_state_table = gs_postgres_open_state_table,
        .expire_idle_locks = gs_postgres_expire_idle_locks,
        .open_lease = gs_postgres_open_lease,
        .open_shared = gs_postgres_open_shared,
        .strip_asides = gs_postgres_strip_asides,
        .dump = gs_postgres_dump,
        .dump_file = "store.dump",
        .check_dump = gs_postgres_check_dump,
        .restore = &gs_postgres_restore,
        .conversion = &gs_postgres_conversion,
        .check_setup = gs_postgres_check_setup,
        .check = gs_postgres_check,
        .check_url = gs_postgres_check_url,
        .measure = gs_postgres_measure,
        .is_compact = gs_postgres_is_compact,
        .compact = gs_postgres_compact,
    },
    {.name = "memory", .prefixes = {"memory:"}, .open = gs_memory_open, .open_audit = gs_audit_sqlite_open},
};

/* The part of `url` that follows a prefix of `engine`, or NULL. */
static const char *after_prefix(const struct gs_store_engine *engine, const char *url) {
    for (size_t i = 0; i < sizeof engine->prefixes / sizeof engine->prefixes[0] && engine->prefixes[i] != NULL; i++) {
        size_t length = strlen(engine->prefixes[i]);
        if (strncmp(url, engine->prefixes[i], length) == 0) {
            return url + length;
        }
    }
    return NULL;
}

const struct gs_store_engine *gs_store_engine_of(const char *url, struct gs_problem *problem) {
    for (size_t i = 0; i < sizeof engines / sizeof engines[0]; i++) {
        if (after_prefix(&engines[i], url) != NULL) {
            return &engines[i];
        }
    }
    /* Only the scheme is repeated: a URL may hold a password. */
    int scheme_length = (int)strspn(url, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._/");
    (void)gs_problem_set(problem, GS_EINVAL, NULL,
                         "a store URL must be sqlite:PATH, postgres://… or memory:, not %.*s:…",
                         scheme_length < 32 ? scheme_length : 32, url);
    return NULL;
}

const struct gs_store_engine *gs_store_engine_named(const char *name) {
    for (size_t i = 0; i < sizeof engines / sizeof engines[0]; i++) {
        if (strcmp(engines[i].name, name) == 0) {
            return &engines[i];
        }
    }
    return NULL;
}

const char *gs_store_location(const struct gs_store_engine *engine, const char *url) {
    const char *rest = after_prefix(engine, url);
    GS_ASSERT(rest != NULL);
    return engine->is_server ? url : rest;
}

const char *gs_store_file(const char *url) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    return engine != NULL && engine->file_suffixes != NULL ? gs_store_location(engine, url) : NULL;
}

void gs_store_remove_files(const char *url) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    for (const char *const *suffix = engine != NULL ? engine->file_suffixes : NULL; suffix != NULL && *suffix != NULL;
         suffix++) {
        char name[PATH_MAX];
        int length = snprintf(name, sizeof name, "%s%s", gs_store_location(engine, url), *suffix);
        if (length > 0 && (size_t)length < sizeof name) {
            (void)unlink(name);
        }
    }
}

int gs_store_open(const char *url, struct gs_store **ret_store, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, problem);
    return engine == NULL ? GS_EINVAL : engine->open(gs_store_location(engine, url), ret_store, problem);
}

int gs_store_open_existing(const char *url, struct gs_store **ret_store, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    bool is_current = false;
    if (engine != NULL && engine->find != NULL &&
        engine->find(gs_store_location(engine, url), &is_current, &(struct gs_problem){0}) == GS_ENOTFOUND) {
        char shown[GS_STORE_URL_SHOWN_MAX];
        gs_store_url_shown(url, shown);
        return gs_problem_set(problem, GS_ENOTFOUND, NULL, "there is no store at %s: it does not exist or is empty",
                              shown);
    }
    return gs_store_open(url, ret_store, problem); /* reports any other obstacle */
}

int gs_store_open_audit(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                        struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, problem);
    return engine == NULL ? GS_EINVAL : engine->open_audit(url, directory, ret_engine, problem);
}

int gs_store_look(const char *url, struct gs_history_reader **ret_reader, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    int error =
        engine != NULL && engine->look != NULL ? engine->look(gs_store_location(engine, url), ret_reader) : GS_EINVAL;
    char shown[GS_STORE_URL_SHOWN_MAX];
    gs_store_url_shown(url, shown);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "%s cannot be read: %s", shown, gs_error_message(error));
}

void gs_store_url_shown(const char *url, char ret_text[GS_STORE_URL_SHOWN_MAX]) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    const char *rest = engine != NULL && engine->is_server ? after_prefix(engine, url) : NULL;
    if (rest == NULL) {
        (void)snprintf(ret_text, GS_STORE_URL_SHOWN_MAX, "%s", url);
        return;
    }
    size_t length = strcspn(rest, "?#");
    for (const char *at = rest; at < rest + length; at++) {
        if (*at == '@') { /* the last one: a password may hold others */
            length -= (size_t)(at + 1 - rest);
            rest = at + 1;
        }
    }
    (void)snprintf(ret_text, GS_STORE_URL_SHOWN_MAX, "%s%.*s", engine->prefixes[0], (int)(length < 140 ? length : 140),
                   rest);
}
