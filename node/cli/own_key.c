#include "node/cli/own_key.h"

#include "node/base/assertion.h"
#include "node/base/system/file.h"
#include "node/base/system/log.h"
#include "node/cli/files.h"
#include "node/cli/leftovers.h"
#include "node/history/event_cursor.h"
#include "node/store/engine.h"
#include "node/store/lock_file.h"
#include "node/store/store.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TRUSTED = 1, FOREIGN, UNKNOWN }; /* the author of the log's first record */

/* An unreadable file or a dangling link is not missing. */
static bool is_missing(const char *path) {
    struct stat about;
    return lstat(path, &about) != 0 && errno == ENOENT;
}

/* The path comes last, because a long one is cut off. */
static int refuse(const struct gs_own_key *key, struct gs_problem *problem) {
    if (key->config->key_text != NULL) {
        return gs_problem_set(problem, GS_EUNTRUSTED, "GS_KEY_FILE",
                              "the database was written with another key; correct GS_KEY, or list all keys of the "
                              "cluster in GS_TRUST (docs/operations/runbook.md, \"The key is missing\")");
    }
    return gs_problem_set(
        problem, GS_EUNTRUSTED, "GS_KEY_FILE",
        "the region has data or peers, but its key %s (docs/operations/runbook.md, \"The key is missing\"); "
        "set GS_KEY and GS_TRUST, correct GS_DATA_DIR, or restore %s",
        key->lacks_key_file ? "is missing" : "or trust file is wrong", key->config->key_file);
}

/* A standby opens its store only after the previous process has stopped, which is too late to report a wrong key. */
static bool has_foreign_log(const struct gs_own_key *key) {
    struct gs_history_reader *reader = NULL;
    if (gs_store_look(key->config->database_url, &reader, &(struct gs_problem){0}) != 0) {
        return false;
    }
    const struct gs_past past = {.reader = reader, .defers_versions = true};
    struct gs_event_cursor first = {.past = &past};
    const bool is_foreign =
        reader->methods->begin(reader) == 0 && gs_event_cursor_seek(&first, 1, 0) == 0 &&
        gs_trust_find_origin(key->trust, &first.record->head.origin, &first.record->head.incarnation) == NULL;
    gs_event_cursor_close(&first);
    reader->methods->end(reader);
    reader->methods->close(reader);
    return is_foreign;
}

int gs_own_key_read(struct gs_own_key *key, struct gs_problem *problem) {
    const struct gs_serve_config *config = key->config;
    GS_ASSERT(config->is_single_region);
    key->lacks_key_file = config->key_text == NULL && is_missing(config->key_file);
    key->lacks_trust_file = config->trust_text == NULL && is_missing(config->trust_file);
    int error = key->lacks_key_file ? 0 : gs_key_read(config->key_text, config->key_file, key->pair, problem);
    error = error != 0 || key->lacks_trust_file
                ? error
                : gs_trust_read(config->trust_text, config->trust_file, key->trust, problem);
    if (error != 0) {
        return error;
    }
    if (key->lacks_key_file) {
        /* Other regions know the old key. Looking at the store now avoids migrating it for a start that must fail. */
        if (key->trust->count > 1 || config->trust_text != NULL || gs_leftovers_has_records(config->database_url)) {
            return refuse(key, problem);
        }
        gs_key_generate(key->pair);
        gs_trust_close(key->trust);
        key->lacks_trust_file = true;
    }
    if (key->lacks_trust_file) {
        error = gs_trust_of_key(config->region, &key->pair->public_key, key->trust, problem);
    } else if (config->key_text == NULL && gs_trust_find_key(key->trust, &key->pair->public_key) == NULL) {
        error = refuse(key, problem); /* with GS_KEY, the caller reports this */
    }
    return error == 0 && config->standby && has_foreign_log(key) ? refuse(key, problem) : error;
}

static int judge_author(void *trust, const struct gs_stored_row *row) {
    struct gs_batch_head head;
    if (!row->intact || gs_record_parse_head(row->record, NULL, &head) != 0) {
        return UNKNOWN;
    }
    return gs_trust_find_origin(trust, &head.origin, &head.incarnation) != NULL ? TRUSTED : FOREIGN;
}

/* A former trust file is set aside first, so that a crash cannot leave it beside the new key. */
static int save_key(const struct gs_own_key *key, struct gs_problem *problem) {
    const struct gs_serve_config *config = key->config;
    char path[PATH_MAX + sizeof ".next"];
    if (!is_missing(config->key_file)) {
        return gs_problem_set(problem, GS_EBUSY, NULL, "%s has appeared meanwhile; start the node again",
                              config->key_file);
    }
    (void)snprintf(path, sizeof path, "%s.old", config->trust_file);
    int error = is_missing(config->trust_file) ? 0 : gs_file_commit(config->trust_file, path, problem);
    (void)snprintf(path, sizeof path, "%s.next", config->key_file);
    (void)unlink(path);
    error = error != 0 ? error : gs_key_file_write(path, key->pair, problem);
    error = error != 0 ? error : gs_file_commit(path, config->key_file, problem);
    return error != 0 ? error : gs_file_sync_parent(config->data_dir, problem);
}

/* A store in a file needs a lasting disk anyway. */
static void advise_variables(const struct gs_serve_config *config) {
    const char *quote = strpbrk(config->data_dir, " \t\"$&()*;<>?[\\`|") != NULL ? "'" : "";
    if (gs_store_file(config->database_url) == NULL) {
        gs_log(GS_LOG_WARNING, "key_variables",
               "if the next deployment gets a new disk, first set GS_KEY=$(cat %s%s%s) as a secret, and "
               "GS_TRUST=$(cat %s%s%s) if other regions have joined; see docs/operations/containers.md, \"Platforms "
               "without a "
               "lasting disk\"",
               quote, config->key_file, quote, quote, config->trust_file, quote);
    }
}

/* The lock excludes a process that has the same data directory and another database. */
static int save_files(const struct gs_own_key *key, struct gs_problem *problem) {
    const struct gs_serve_config *config = key->config;
    char line[GS_TRUST_LINE_SIZE];
    const size_t length = gs_trust_line(config->region, &key->pair->public_key, line);
    struct gs_problem cause = {0};
    int lock = -1;
    int error = gs_lock_file_acquire(config->trust_file, &lock, &cause);
    error = error != 0 || !key->lacks_key_file ? error : save_key(key, &cause);
    if (error == 0 && key->lacks_key_file) {
        gs_log(GS_LOG_WARNING, "key_created",
               "created the region's key in %s. Keep this file and back it up: the node does not start on this "
               "database without it. Its line in %s is: %.*s",
               config->key_file, config->trust_file, (int)length - 1, line);
        advise_variables(config);
    }
    if (error == 0 && is_missing(config->trust_file)) {
        error = gs_file_replace(config->trust_file, line, length, &cause);
    }
    gs_lock_file_release(lock);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, "GS_KEY_FILE", "cannot save the region's key in GS_DATA_DIR: %s",
                                       cause.detail);
}

int gs_own_key_bind(struct gs_own_key *key, struct gs_store *store, struct gs_problem *problem) {
    if (key->is_bound) {
        return 0;
    }
    uint64_t position = 0;
    const int first =
        store->methods->inspect != NULL ? store->methods->inspect(store, 0, 1, judge_author, key->trust, &position) : 0;
    if (first < 0 && first != GS_ECORRUPT) { /* the recovery deals with damage */
        return gs_problem_set(problem, first, "DATABASE_URL", "cannot read the log: %s", gs_error_message(first));
    }
    if (first == FOREIGN || (key->lacks_key_file && (first != 0 || store->log_base.position > 0))) {
        return refuse(key, problem);
    }
    const int error = key->lacks_trust_file ? save_files(key, problem) : 0;
    key->is_bound = error == 0;
    return error;
}

const char *gs_own_key_advise(const struct gs_own_key *key, int error) {
    if (error == GS_EBUSY && !key->config->standby && gs_store_file(key->config->database_url) == NULL) {
        return "; to start beside that process, set GS_KEY and GS_STANDBY=on";
    }
    const bool lacks_peers = error == GS_EUNTRUSTED && key->is_bound && key->lacks_trust_file;
    return lacks_peers ? "; list all keys of the cluster in GS_TRUST" : "";
}
