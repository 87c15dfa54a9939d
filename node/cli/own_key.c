#include "node/cli/own_key.h"

#include "node/base/assertion.h"
#include "node/base/system/file.h"
#include "node/base/system/log.h"
#include "node/cli/files.h"
#include "node/cli/leftovers.h"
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
    return gs_problem_set(problem, GS_EUNTRUSTED, "GS_KEY_FILE",
                          "the region has data or peers, but its key %s (docs/runbook.md, \"The key is missing\"); "
                          "correct GS_DATA_DIR, or restore %s",
                          key->lacks_key_file ? "is missing" : "or trust file is wrong", key->config->key_file);
}

int gs_own_key_read(struct gs_own_key *key, struct gs_problem *problem) {
    const struct gs_serve_config *config = key->config;
    GS_ASSERT(config->is_single_region);
    key->lacks_key_file = is_missing(config->key_file);
    key->lacks_trust_file = is_missing(config->trust_file);
    int error = key->lacks_key_file ? 0 : gs_key_file_read(config->key_file, key->pair, problem);
    error = error != 0 || key->lacks_trust_file ? error : gs_trust_file_read(config->trust_file, key->trust, problem);
    if (error != 0) {
        return error;
    }
    if (key->lacks_key_file) {
        /* Other regions know the old key. Looking at the store now avoids migrating it for a start that must fail. */
        if (key->trust->count > 1 || gs_leftovers_has_records(config->database_url)) {
            return refuse(key, problem);
        }
        gs_key_generate(key->pair);
        gs_trust_close(key->trust);
        key->lacks_trust_file = true;
    }
    if (!key->lacks_trust_file) {
        return gs_trust_find_key(key->trust, &key->pair->public_key) != NULL ? 0 : refuse(key, problem);
    }
    char line[GS_TRUST_LINE_SIZE];
    return gs_trust_parse(line, gs_trust_line(config->region, &key->pair->public_key, line), key->trust, problem);
}

static int judge_author(void *trust, const struct gs_stored_row *row) {
    struct gs_record record;
    struct gs_batch_head head;
    if (!row->intact || gs_record_parse(row->record, &record) != 0 ||
        gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0) {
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
