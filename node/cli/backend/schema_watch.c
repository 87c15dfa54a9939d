#include "node/cli/backend/schema_watch.h"

#include "node/base/items.h"
#include "node/base/system/file.h"
#include "node/base/system/log.h"
#include "node/cli/backend/schema_lint.h"
#include "node/cli/backend/schema_revision.h"
#include "node/cli/backend/schema_timers.h"
#include "node/cli/development.h"
#include "node/cli/files.h"

#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    POLL_MS = 100,
    REMOVAL_POLLS = 10, /* some editors remove a file before they write its new version */
    SILENT_RETRIES = 50,
};

/* Returns false if the node is stopping. */
static bool pause_once(struct gs_schema_watch *watch) {
    (void)poll(NULL, 0, watch->is_stopping ? 0 : POLL_MS);
    return !watch->is_stopping;
}

static bool report(struct gs_schema_watch *watch, const char *error) {
    if (watch->error[0] == '\0') {
        (void)snprintf(watch->error, sizeof watch->error, "%.*s", (int)sizeof watch->error - 1, error);
    }
    gs_log(GS_LOG_ERROR, "schema_rejected", "%s", error);
    return false;
}

static void log_warnings(const struct gs_schema_messages *list) {
    for (uint32_t i = 0; i < list->count; i++) {
        gs_log(GS_LOG_WARNING, "schema_warning", "%s", list->texts[i]);
    }
}

static bool is_transient(const struct gs_schema_client *client) {
    return client->answer.status == 0 || gs_http_may_try_again(0, client->answer.status);
}

/* Sets the `error` of each changed file that the node rejects. Returns false if the node could not decide. */
static bool validate(struct gs_schema_watch *watch, struct gs_schema_client *client, struct gs_schema_folder *stored,
                     struct gs_schema_folder *folder) {
    gs_revision_check_size(folder, stored);
    for (struct gs_schema_file *file = folder->files; file != NULL && file < folder->files + folder->count; file++) {
        if (file->error != NULL || !gs_revision_file_differs(stored, file)) {
            continue;
        }
        if (!gs_schema_client_put(client, file, true)) {
            if (is_transient(client)) {
                return false;
            }
            (void)report(watch, client->error);
            file->error = "";
        }
        for (struct gs_items warnings = gs_items_of(gs_map_get(gs_contents_of(&client->response), "warnings"));
             gs_items_next(&warnings);) {
            const struct gs_slice detail = gs_map_text(warnings.value, "detail");
            gs_log(GS_LOG_WARNING, "schema_warning", "%s: %.*s", file->name, (int)detail.length,
                   (const char *)detail.bytes);
        }
    }
    return true;
}

/* Returns the record's line for one version of a definition. It is valid until the next call. */
static const char *line_of(struct gs_schema_watch *watch, enum gs_file_kind kind, const char *name,
                           struct gs_slice content) {
    uint8_t hash[crypto_hash_sha256_BYTES];
    char hex[(2 * sizeof hash) + 1];
    crypto_hash_sha256(hash, content.bytes, content.length);
    (void)snprintf(watch->line, sizeof watch->line, "%s %s/%s%s\n", sodium_bin2hex(hex, sizeof hex, hash, sizeof hash),
                   watch->directory, gs_schema_folder_subdirectory(kind), name);
    return watch->line;
}

/* Lists the stored definitions whose files have disappeared since `before`, or at the start since the last run. */
static void list_removed(struct gs_schema_watch *watch, const struct gs_schema_folder *before,
                         const struct gs_deployment *deployment, struct gs_schema_folder *removed) {
    const char *last = watch->first_load == GS_SCHEMAS_LOADING ? (const char *)watch->record.bytes : "";
    for (uint32_t i = 0; i < deployment->stored->count; i++) {
        const struct gs_schema_file *old = &deployment->stored->files[i];
        if (gs_schema_folder_find(deployment->folder, old) == NULL &&
            (gs_schema_folder_find(before, old) != NULL ||
             strstr(last, line_of(watch, old->kind, old->name, old->definition)) != NULL)) {
            gs_schema_folder_add(removed, old->kind, gs_characters_of(old->name), (struct gs_slice){0});
        }
    }
    for (uint32_t i = 0; i < deployment->stored->table_count; i++) {
        const struct gs_schema_table *old = &deployment->stored->tables[i];
        if (gs_schema_folder_find_table(deployment->folder, old->name) == NULL &&
            (gs_schema_folder_find_table(before, old->name) != NULL ||
             strstr(last, line_of(watch, GS_FILE_TABLE, old->name, old->parts)) != NULL)) {
            gs_schema_folder_add_table(removed, gs_characters_of(old->name), (struct gs_slice){0});
        }
    }
}

/* Unless `is_complete`, the earlier lines stay, because an invalid file keeps its earlier version. */
static void save_record(struct gs_schema_watch *watch, const struct gs_schema_folder *folder, bool is_complete) {
    struct gs_buffer *out = &watch->record;
    out->length = is_complete ? 0 : strnlen((const char *)out->bytes, out->length);
    for (uint32_t i = 0; i < folder->count; i++) {
        gs_buffer_text(out, line_of(watch, folder->files[i].kind, folder->files[i].name, folder->files[i].definition));
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        gs_buffer_text(out, line_of(watch, GS_FILE_TABLE, folder->tables[i].name, folder->tables[i].parts));
    }
    if (gs_file_replace(watch->record_path, out->bytes, out->length, &(struct gs_problem){0}) != 0) {
        gs_log(GS_LOG_WARNING, "schema_warning", "cannot write %s", watch->record_path);
    }
}

/* Returns true if no file is invalid. */
static bool log_outcome(const struct gs_schema_folder *before, const struct gs_deployment *deployment) {
    const struct gs_schema_folder *folder = deployment->folder;
    const struct gs_schema_folder *removed = deployment->removed;
    bool is_ok = true;
    for (uint32_t i = 0; i < folder->count; i++) {
        const struct gs_schema_file *file = &folder->files[i];
        const struct gs_schema_file *old = gs_schema_folder_find(before, file);
        if (file->error != NULL) {
            is_ok = false;
        } else if (old == NULL || old->error != NULL || gs_slice_compare(old->definition, file->definition) != 0) {
            gs_log(GS_LOG_INFO, "schema_applied", "%s%s: applied", gs_schema_file_label(file), file->name);
        }
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        if (folder->tables[i].error != NULL) {
            is_ok = false;
        } else if (gs_revision_table_differs(before, &folder->tables[i])) {
            gs_log(GS_LOG_INFO, "schema_applied", "table %s: applied", folder->tables[i].name);
        }
    }
    for (uint32_t i = removed->count; i > 0; i--) {
        const struct gs_schema_file *file = &removed->files[i - 1];
        gs_log(GS_LOG_INFO, "schema_removed", "%s%s: removed", gs_schema_file_label(file), file->name);
    }
    for (uint32_t i = 0; i < removed->table_count; i++) {
        gs_log(GS_LOG_INFO, "schema_removed", "table %s: removed", removed->tables[i].name);
    }
    return is_ok;
}

/* Returns false if an error stops the whole deployment. */
static bool report_errors(struct gs_schema_watch *watch, const struct gs_schema_folder *folder) {
    for (uint32_t i = 0; i < folder->count; i++) {
        (void)(folder->files[i].error != NULL && report(watch, folder->files[i].error));
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        (void)(folder->tables[i].error != NULL && report(watch, folder->tables[i].error));
    }
    for (uint32_t i = 0; i < folder->errors.count; i++) {
        (void)report(watch, folder->errors.texts[i]);
    }
    return folder->errors.count == 0;
}

static bool keeps_timers(struct gs_schema_client *client, const struct gs_deployment *deployment) {
    struct gs_schema_folder found = {0};
    const bool is_ok = gs_schema_timers_check(client, deployment, &found) &&
                       (found.errors.count == 0 ||
                        gs_schema_client_fail(client, "%s; cancel it, and save a file again", found.errors.texts[0]));
    gs_schema_folder_close(&found);
    return is_ok;
}

/* Stores the valid files as one revision, and repeats that while the node is starting or busy. Returns true if all
 * files are stored. */
static bool apply(struct gs_schema_watch *watch, struct gs_schema_client *client, const struct gs_schema_folder *before,
                  struct gs_schema_folder *folder) {
    bool is_stored = false;
    bool is_ok = false;
    for (unsigned retries = 0; !is_stored && !watch->is_stopping; retries++) {
        struct gs_schema_folder stored = {0};
        struct gs_schema_folder removed = {0};
        const struct gs_deployment deployment = {.folder = folder, .stored = &stored, .removed = &removed};
        char id[GS_REVISION_ID_SIZE];
        is_stored =
            gs_revision_read_stored(client, &stored, &(bool){false}) && validate(watch, client, &stored, folder);
        if (is_stored) {
            list_removed(watch, before, &deployment, &removed);
        }
        is_stored = is_stored && keeps_timers(client, &deployment) &&
                    (folder->count + folder->table_count + removed.count + removed.table_count == 0 ||
                     gs_revision_deploy(client, &deployment, id));
        is_ok = is_stored && log_outcome(before, &deployment);
        gs_schema_folder_close(&stored);
        gs_schema_folder_close(&removed);
        if (!is_stored && !is_transient(client)) {
            return report(watch, client->error);
        }
        if (!is_stored && pause_once(watch) && retries == SILENT_RETRIES) {
            gs_log(GS_LOG_WARNING, "schema_warning", "%s; retrying", client->error);
        }
    }
    return is_ok;
}

/* Each load mints a token, because SIGHUP may have changed the secret. */
static struct gs_http_client *connect_to_node(const struct gs_schema_watch *watch) {
    struct gs_buffer token = {0};
    const bool has_token = !watch->config->auth_off && gs_development_mint_token(watch->config, &token) == 0;
    struct gs_http_client *http = gs_http_client_new(watch->url, has_token ? (const char *)token.bytes : NULL);
    gs_buffer_close(&token);
    gs_http_client_bypass_proxy(http);
    gs_http_client_name_shard(http, watch->config->shard);
    return http;
}

static bool is_same(struct gs_folder_stamp a, struct gs_folder_stamp b) {
    return memcmp(a.hash, b.hash, sizeof a.hash) == 0;
}

/* Applies the directory, and replaces `loaded` with it. Does nothing if the directory no longer matches `stamp`. */
static enum gs_schema_load load(struct gs_schema_watch *watch, struct gs_folder_stamp stamp,
                                struct gs_schema_folder *loaded) {
    struct gs_schema_client client = {.url = watch->url, .directory = watch->config->schemas};
    struct gs_schema_folder folder = {.lacks_options = true};
    struct gs_problem problem = {0};
    enum gs_schema_load result = GS_SCHEMAS_FAILED;
    client.http = connect_to_node(watch);
    const int error = gs_schema_folder_scan(client.directory, &folder, &problem);
    if (error != 0) {
        (void)report(watch, problem.detail);
    } else if (!is_same(stamp, gs_schema_folder_stamp(client.directory))) {
        result = GS_SCHEMAS_LOADING;
    } else if (gs_schema_lint(client.directory, NULL, &folder) != 0) {
        (void)report(watch, "out of memory");
    } else if (report_errors(watch, &folder)) {
        log_warnings(&folder.warnings);
        log_warnings(&folder.notes);
        log_warnings(&folder.traps);
        result = apply(watch, &client, loaded, &folder) ? GS_SCHEMAS_LOADED : GS_SCHEMAS_FAILED;
        save_record(watch, &folder, result == GS_SCHEMAS_LOADED);
        gs_schema_folder_close(loaded);
        *loaded = folder;
        folder = (struct gs_schema_folder){0};
    }
    gs_schema_folder_close(&folder);
    gs_schema_client_close(&client);
    return result;
}

static bool is_reloading(void *context) {
    const struct gs_schema_watch *watch = context;
    return !is_same(gs_schema_folder_stamp(watch->config->schemas), watch->settled);
}

static void *run(void *context) {
    struct gs_schema_watch *watch = context;
    struct gs_schema_folder loaded = {0};
    struct gs_folder_stamp seen = gs_schema_folder_stamp(watch->config->schemas);
    uint32_t loaded_files = 0;
    unsigned polls_left = 1; /* the directory is loaded once it has stayed unchanged for this long; 0: it is loaded */
    (void)snprintf(watch->record_path, sizeof watch->record_path, "%s/dev.schemas", watch->config->data_dir);
    if (realpath(watch->config->schemas, watch->directory) != NULL) { /* otherwise the first load fails */
        (void)gs_file_read(watch->record_path, SIZE_MAX, &watch->record, &(struct gs_problem){0});
    }
    gs_buffer_byte(&watch->record, '\0');
    while (watch->first_load != GS_SCHEMAS_FAILED && pause_once(watch)) {
        const struct gs_folder_stamp stamp = gs_schema_folder_stamp(watch->config->schemas);
        if (!is_same(stamp, seen)) {
            seen = stamp;
            polls_left = stamp.file_count < loaded_files ? REMOVAL_POLLS : 1;
        } else if (polls_left > 0 && --polls_left == 0) {
            const enum gs_schema_load result = load(watch, stamp, &loaded);
            polls_left = result == GS_SCHEMAS_LOADING ? 1 : 0;
            loaded_files = stamp.file_count;
            pthread_mutex_lock(&watch->controls->lock);
            watch->settled = stamp; /* if the load was abandoned, the directory has another stamp by now */
            watch->controls->watch = watch;
            watch->controls->is_reloading = is_reloading;
            memcpy(watch->controls->reload_error, watch->error, sizeof watch->error);
            pthread_mutex_unlock(&watch->controls->lock);
            watch->error[0] = '\0';
            if (watch->first_load == GS_SCHEMAS_LOADING) {
                watch->first_load = result;
            }
        }
    }
    gs_schema_folder_close(&loaded);
    gs_buffer_close(&watch->record);
    return NULL;
}

void gs_schema_watch_start(struct gs_schema_watch *watch, const struct gs_serve_config *config,
                           struct gs_controls *controls, uint16_t port) {
    const char *colon = strrchr(config->server_addr, ':');
    struct gs_slice host =
        gs_slice_make(config->server_addr, colon == NULL ? 0 : (size_t)(colon - config->server_addr));
    if (host.length == 0 || gs_slice_is(host, "0.0.0.0") || gs_slice_is(host, "[::]")) {
        host = gs_characters_of(gs_slice_is(host, "[::]") ? "[::1]" : "127.0.0.1");
    }
    (void)snprintf(watch->url, sizeof watch->url, "http://%.*s:%u", (int)host.length, (const char *)host.bytes, port);
    watch->config = config;
    watch->controls = controls;
    watch->has_thread = pthread_create(&watch->thread, NULL, run, watch) == 0;
    if (!watch->has_thread) {
        (void)report(watch, "cannot start the thread that loads the schemas");
        watch->first_load = GS_SCHEMAS_FAILED;
    }
}

void gs_schema_watch_stop(struct gs_schema_watch *watch) {
    watch->is_stopping = true;
    if (watch->has_thread) {
        (void)pthread_join(watch->thread, NULL);
        watch->has_thread = false;
    }
}
