#include "node/store/engines.h"

#include <stdio.h>
#include <string.h>

/* What follows `prefix` in `url`, or NULL. */
static const char *after(const char *url, const char *prefix) {
    size_t length = strlen(prefix);
    return strncmp(url, prefix, length) == 0 ? url + length : NULL;
}

/* Everything that depends on the engine behind a URL, and is not a method of the open store. */
static const struct engine {
    const char *prefix;
    bool whole_url; /* it opens the URL, not what follows the prefix */
    int (*open)(const char *where, struct gs_store **ret_store, struct gs_problem *problem);
    int (*open_audit)(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                      struct gs_problem *problem);
    int (*look)(const char *where, struct gs_history_reader **ret_reader); /* NULL: nobody else can */
} engines[] = {
    {"sqlite:", false, gs_sqlite_open, gs_audit_sqlite_open, gs_sqlite_look},
    {"postgres://", true, gs_postgres_open, gs_audit_postgres_open, gs_postgres_look},
    {"postgresql://", true, gs_postgres_open, gs_audit_postgres_open, gs_postgres_look},
    {"memory:", false, gs_memory_open, gs_audit_sqlite_open, NULL},
};

/* GS_EINVAL: there is none. */
static int find_engine(const char *url, const struct engine **ret_engine, struct gs_problem *problem) {
    for (size_t i = 0; i < sizeof engines / sizeof engines[0]; i++) {
        if (after(url, engines[i].prefix) != NULL) {
            *ret_engine = &engines[i];
            return 0;
        }
    }
    /* Only the scheme is repeated: a URL may hold a password. */
    int scheme_length = (int)strcspn(url, ":");
    return gs_problem_set(problem, GS_EINVAL, NULL,
                          "a store URL must be sqlite:PATH, postgres://… or memory:, not %.*s:…",
                          scheme_length < 32 ? scheme_length : 32, url);
}

bool gs_store_url_is_postgres(const char *url) {
    const struct engine *engine = NULL;
    return find_engine(url, &engine, NULL) == 0 && engine->open == gs_postgres_open;
}

int gs_store_open(const char *url, struct gs_store **ret_store, struct gs_problem *problem) {
    const struct engine *engine = NULL;
    int error = find_engine(url, &engine, problem);
    return error != 0 ? error : engine->open(engine->whole_url ? url : after(url, engine->prefix), ret_store, problem);
}

int gs_store_open_audit(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                        struct gs_problem *problem) {
    const struct engine *engine = NULL;
    int error = find_engine(url, &engine, problem);
    return error != 0 ? error : engine->open_audit(url, directory, ret_engine, problem);
}

int gs_store_look(const char *url, struct gs_history_reader **ret_reader, struct gs_problem *problem) {
    const struct engine *engine = NULL;
    int error = find_engine(url, &engine, problem);
    if (error == 0) {
        error = engine->look != NULL ? engine->look(engine->whole_url ? url : after(url, engine->prefix), ret_reader)
                                     : GS_EINVAL;
    }
    char shown[GS_STORE_URL_SHOWN_MAX];
    gs_store_url_shown(url, shown);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "%s cannot be read: %s", shown, gs_error_message(error));
}

void gs_store_url_shown(const char *url, char ret_text[GS_STORE_URL_SHOWN_MAX]) {
    const char *rest = after(url, "postgresql://");
    rest = rest != NULL ? rest : after(url, "postgres://");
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
    (void)snprintf(ret_text, GS_STORE_URL_SHOWN_MAX, "postgres://%.*s", (int)(length < 140 ? length : 140), rest);
}
