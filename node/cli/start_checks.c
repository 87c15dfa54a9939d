#include "node/cli/start_checks.h"

#include "node/auth/jwks.h"
#include "node/backup/timeline.h"
#include "node/base/system/log.h"
#include "node/cli/files.h"
#include "node/cli/leftovers.h"
#include "node/runtime/health/former_database.h"
#include "node/runtime/jobs/key_fetcher.h"
#include "node/runtime/loop/node.h"
#include "node/runtime/recovery/store_look.h"
#include "node/script/script.h"
#include "node/service/service.h"
#include "node/store/engine.h"

#include <stdio.h>
#include <string.h>

int gs_start_check_identity(const struct gs_serve_config *config, const gs_public_key *own_key,
                            const struct gs_trust *trust, struct gs_problem *problem) {
    const struct gs_trust_entry *ours = gs_trust_find_key(trust, own_key);
    const char *key = config->key_text != NULL ? "GS_KEY" : config->key_file;
    if (ours == NULL || ours->revoked) {
        return gs_problem_set(problem, GS_EUNTRUSTED, "GS_TRUST_FILE", "%s %s the key in %s",
                              config->trust_text != NULL ? "GS_TRUST" : config->trust_file,
                              ours == NULL ? "does not list" : "revokes", key);
    }
    if (strcmp(ours->region, config->region) != 0) {
        return gs_problem_set(problem, GS_EINVAL, "GS_REGION", "the key in %s belongs to region %s, not %s", key,
                              ours->region, config->region);
    }
    return 0;
}

int gs_start_check_timeline(const struct gs_serve_config *config, const char *stored, struct gs_problem *problem) {
    const char *told = config->timeline;
    if (told[0] == '\0' || strcmp(told, stored) == 0) {
        return 0;
    }
    if (stored[0] != '\0') {
        return gs_problem_set(problem, GS_EINVAL, "GS_TIMELINE",
                              "GS_TIMELINE is %s, but the data in %s belongs to the timeline %s", told,
                              gs_store_file(config->database_url) == NULL ? "the database" : config->data_dir, stored);
    }
    return !gs_leftovers_has_records(config->database_url)
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "GS_TIMELINE",
                                "GS_TIMELINE applies only to an empty region, and this store has data from before the "
                                "timeline; use globalstate restore --at");
}

struct run {
    const struct gs_start *start;
    const struct gs_serve_config *config;
    bool has_key, has_trust;
};

static int check_lua(struct run *run, struct gs_problem *problem) {
    (void)run;
    return gs_script_probe_lua(problem);
}

static int check_database_url(struct run *run, struct gs_problem *problem) {
    if (!run->config->has_default_store || !gs_former_database_find(run->config->data_dir)) {
        return 0;
    }
    return gs_problem_set(problem, GS_EINVAL, "DATABASE_URL",
                          "DATABASE_URL is not set, but this region has run on PostgreSQL. Set it again, or to move "
                          "the region to SQLite, set it to %s",
                          run->config->database_url);
}

static int read_key(struct run *run, struct gs_problem *problem) {
    const struct gs_serve_config *config = run->config;
    const int error = config->is_single_region
                          ? gs_own_key_read(run->start->key, problem)
                          : gs_key_read(config->key_text, config->key_file, run->start->key->pair, problem);
    if (error == 0 && config->key_file != NULL) {
        gs_secret_warn_if_readable(config->key_file);
    }
    run->has_key = error == 0;
    return error;
}

static int read_trust(struct run *run, struct gs_problem *problem) {
    const struct gs_serve_config *config = run->config;
    const int error = config->is_single_region
                          ? 0
                          : gs_trust_read(config->trust_text, config->trust_file, run->start->key->trust, problem);
    run->has_trust = config->is_single_region ? run->has_key : error == 0;
    return error;
}

static int check_identity(struct run *run, struct gs_problem *problem) {
    const struct gs_own_key *key = run->start->key;
    return run->has_key && run->has_trust
               ? gs_start_check_identity(run->config, &key->pair->public_key, key->trust, problem)
               : 0;
}

static int read_token_keys(struct run *run, struct gs_problem *problem) {
    struct gs_auth auth = {0};
    int error = gs_token_keys_read(run->config, run->start->token_keys, problem);
    error = error != 0 ? error : gs_auth_init(&auth, &run->start->token_keys->auth, problem);
    gs_auth_close(&auth);
    return error;
}

static int check_key_set(struct run *run, struct gs_problem *problem) {
    const struct gs_key_source source = {.file = run->config->jwks.file, .bytes_max = GS_JWKS_BYTES_MAX};
    struct gs_buffer text = {0};
    struct gs_jwks *set = NULL;
    atomic_bool is_stopping = false;
    struct gs_problem cause = {0};
    if (source.file == NULL || run->config->auth_off) {
        return 0;
    }
    int error = gs_key_source_read(&source, &is_stopping, &text, &cause);
    error = error != 0 ? error : gs_jwks_parse(gs_slice_make(text.bytes, text.length), &set, &cause);
    gs_jwks_free(set);
    gs_buffer_close(&text);
    return error == 0
               ? 0
               : gs_problem_set(problem, error, "JWT_JWKS_FILE", "JWT_JWKS_FILE %s: %s", source.file, cause.detail);
}

static int check_access(struct run *run, struct gs_problem *problem) {
    struct gs_problem cause = {0};
    const int error = gs_service_check_access(run->config->trusted_proxies, run->config->cors_origins, &cause);
    return error == 0 ? 0 : gs_problem_set(problem, error, cause.field, "%s: %s", cause.field, cause.detail);
}

static int check_timeline_name(struct run *run, struct gs_problem *problem) {
    const char *told = run->config->timeline;
    return told[0] == '\0' || gs_timeline_valid(told)
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "GS_TIMELINE", "GS_TIMELINE: \"%s\" is not a valid timeline name",
                                told);
}

static int restore_clock(struct run *run, struct gs_problem *problem) {
    const struct gs_node_config node = {.data_directory = run->config->data_dir,
                                        .notes_directory = run->config->notes_directory,
                                        .is_development = run->config->is_development};
    return gs_node_restore_clock(&node, problem);
}

static void warn_of_database(const char *text) {
    gs_log(GS_LOG_WARNING, "database_setup", "%s", text);
}

/* A store without GS_NOTE_MIGRATED receives the timeline of the data directory (node/store/note_migration.h). */
static int look_at_timeline(const struct gs_serve_config *config, struct gs_problem *problem) {
    char stored[GS_TIMELINE_MAX + 1] = "";
    struct gs_buffer note = {0};
    if (gs_note_look(config->database_url, GS_NOTE_TIMELINE, &note, NULL) == 0) {
        (void)snprintf(stored, sizeof stored, "%.*s", (int)note.length, (const char *)note.bytes);
    } else if (gs_note_look(config->database_url, GS_NOTE_MIGRATED, &note, NULL) != 0) {
        (void)gs_timeline_read(&(struct gs_note_place){.directory = config->notes_directory}, stored, NULL);
    }
    gs_buffer_close(&note);
    return gs_start_check_timeline(config, stored, problem);
}

static int check_store(struct run *run, struct gs_problem *problem) {
    const char *url = run->config->database_url;
    const struct gs_store_engine *engine = gs_store_engine_of(url, problem);
    struct gs_store_facts facts = {0};
    if (engine == NULL || engine->check == NULL || run->start->report == NULL) {
        return engine == NULL ? GS_EINVAL : 0;
    }
    int error = engine->check(gs_store_location(engine, url), warn_of_database, &facts, problem);
    if (facts.backup.code != 0) {
        run->start->report(run->start->context, "backup_unusable", &facts.backup);
    }
    if (error == 0 && facts.exists) {
        error = gs_store_look_identity(run->config, &facts, run->has_trust ? run->start->key->trust : NULL, problem);
    }
    return error != 0 ? error : look_at_timeline(run->config, problem);
}

static const struct {
    const char *code;
    int (*run)(struct run *run, struct gs_problem *problem);
} checks[] = {
    {"file_unusable", check_lua},
    {"database_unusable", check_database_url},
    {"file_unusable", read_key},
    {"file_unusable", read_trust},
    {"setting_invalid", check_identity},
    {"file_unusable", read_token_keys},
    {"file_unusable", check_key_set},
    {"setting_invalid", check_access},
    {"setting_invalid", check_timeline_name},
    {"setting_invalid", restore_clock},
    {"database_unusable", check_store},
};

int gs_start_check(const struct gs_start *start, struct gs_problem *problem) {
    struct run run = {.start = start, .config = start->key->config};
    for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
        const int error = checks[i].run(&run, problem);
        if (error != 0 && start->report == NULL) {
            return error;
        }
        if (error != 0) {
            start->report(start->context, checks[i].code, problem);
        }
    }
    return 0;
}

/* A rotated key stays in the file, because the log was signed with it. Of two unrelated keys, one is a leftover. */
void gs_start_warn_of_two_keys(const struct gs_trust *trust) {
    for (uint32_t i = 0; i < trust->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const struct gs_trust_entry *a = &trust->entries[i];
            const struct gs_trust_entry *b = &trust->entries[j];
            if (!a->revoked && !b->revoked && strcmp(a->region, b->region) == 0 &&
                !gs_trust_follows(trust, &a->key, &b->key) && !gs_trust_follows(trust, &b->key, &a->key)) {
                gs_log(GS_LOG_WARNING, "two_keys",
                       "the trust file has two keys for %s, and neither is a rotation of the other; revoke the key "
                       "that is not in use",
                       a->region);
            }
        }
    }
}

static bool is_loopback(const char *address) {
    return strncmp(address, "127.", 4) == 0 || strncmp(address, "localhost:", 10) == 0 ||
           strncmp(address, "[::1]:", 6) == 0;
}

void gs_start_warn_of_settings(const struct gs_serve_config *config, const struct gs_trust *trust) {
    if (config->has_default_store && config->sql_layout != NULL) {
        gs_log(GS_LOG_WARNING, "setting_unused",
               "GS_SQL_LAYOUT is a setting for PostgreSQL, but DATABASE_URL is not set, so the region runs on SQLite");
    }
    if (is_loopback(config->trusted_proxies) && strchr(config->trusted_proxies, ',') == NULL &&
        !is_loopback(config->server_addr)) {
        gs_log(GS_LOG_WARNING, "http_exposed",
               "the proxy is on this machine, but SERVER_ADDR is %s, so other machines can bypass it without TLS",
               config->server_addr);
    }
    if (is_loopback(config->advertise_addr) && config->seed_count > 0 && !is_loopback(config->seeds[0])) {
        gs_log(GS_LOG_WARNING, "advertise_local", "GS_ADVERTISE_ADDR is %s, which other machines cannot reach",
               config->advertise_addr);
    }
    if (config->has_default_gossip_addr && trust->count == 1 && is_loopback(config->server_addr)) {
        gs_log(GS_LOG_WARNING, "gossip_exposed",
               "HTTP is limited to this machine and the region has no peers, but GOSSIP_ADDR is %s, which means all "
               "interfaces; set GOSSIP_ADDR=127.0.0.1:8089 until you add a region",
               config->gossip_addr);
    }
}
