#include "node/backup/rewind.h"

#include "node/backup/files.h"
#include "node/backup/manifest.h"
#include "node/backup/saved_log.h"
#include "node/store/audit/copy.h"
#include "node/store/engine.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* One backup of the chain, whose log is incomplete and ends after the target time. */
struct rewinding {
    struct gs_destination *destination;
    const char *path;
    const struct gs_backup *backup;
    const char *base; /* the only candidate, or NULL */
    const char *scratch;
    struct gs_problem *problem;
    struct gs_saved_log log;
    uint64_t base_ms;     /* the log is complete after this time */
    uint64_t at_ms;       /* the target time, but at least `base_ms` */
    uint64_t earliest_ms; /* that one of the tried backups reaches */
};

static int rewind_log(struct rewinding *rewinding);

static bool is_reached(const struct rewinding *rewinding) {
    return rewinding->earliest_ms <= rewinding->destination->options->at_ms;
}

/* Candidates are tried in ascending order of their ranks: first those from before the target time, newest first, and
 * then the later ones, oldest first. 0 means that the folder is no candidate. */
static uint64_t rank_of(const struct rewinding *rewinding, const char *path) {
    const struct gs_backup *newer = rewinding->backup;
    struct gs_backup older = {0};
    struct stat own, other;
    uint64_t made_ms = 0;
    const bool fits = stat(rewinding->path, &own) == 0 && lstat(path, &other) == 0 && own.st_uid == other.st_uid &&
                      gs_manifest_read(path, &older, &(struct gs_problem){0}) == 0 &&
                      gs_time_parse(gs_slice_make(older.made_at, strlen(older.made_at)), &made_ms) == 0 &&
                      made_ms >= rewinding->base_ms && strcmp(older.made_at, newer->made_at) < 0 &&
                      strcmp(older.region, newer->region) == 0 && strcmp(older.engine, newer->engine) == 0 &&
                      gs_shard_equal(older.shard, newer->shard);
    gs_backup_close(&older);
    if (!fits) {
        return 0;
    }
    return 1 + (made_ms <= rewinding->at_ms ? rewinding->at_ms - made_ms : made_ms);
}

/* Finds the candidate that follows the rank `after`. Returns its rank, or 0 if there is none. */
static uint64_t find_next(const struct rewinding *rewinding, uint64_t after, char ret_path[PATH_MAX]) {
    char parent[PATH_MAX], path[PATH_MAX];
    uint64_t best = 0;
    DIR *folder = gs_backup_path(rewinding->path, "..", path, NULL) == 0 && realpath(path, parent) != NULL
                      ? opendir(parent)
                      : NULL;
    if (folder == NULL) {
        return 0;
    }
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        const uint64_t rank = gs_backup_path(parent, entry->d_name, path, NULL) == 0 ? rank_of(rewinding, path) : 0;
        if (rank > after && (best == 0 || rank < best)) {
            best = rank;
            memcpy(ret_path, path, strlen(path) + 1);
        }
    }
    closedir(folder);
    return best;
}

static int load_base(const struct rewinding *rewinding, const char *path, struct gs_backup *older) {
    const struct gs_backup *newer = rewinding->backup;
    struct gs_problem cause = {0};
    int error = gs_manifest_require_intact(path, older, &cause);
    const bool has_shards = older->shard.count > 1 || newer->shard.count > 1;
    if (error == 0 &&
        (strcmp(older->engine, newer->engine) != 0 || (has_shards && !gs_shard_equal(older->shard, newer->shard)))) {
        error = gs_problem_set(&cause, GS_EINVAL, NULL, "it belongs to another shard or database engine");
    }
    error = error != 0 ? error : gs_destination_fill(rewinding->destination, path, &cause);
    return error == 0 ? 0
                      : gs_problem_set(rewinding->problem, error, NULL, "cannot use the base backup %s: %s", path,
                                       cause.detail);
}

/* The loaded store may differ after `at_ms`, for example because it belongs to an abandoned timeline. */
static int check_history(struct rewinding *rewinding, bool *ret_continues) {
    struct gs_store *store = rewinding->destination->store;
    struct gs_log_extent extent = {0};
    uint64_t dropped = 0;
    int error = gs_point_in_time_restore(store, rewinding->at_ms, &dropped, rewinding->problem);
    error = error != 0 && error != GS_EGONE ? error : gs_point_in_time_scan(store, NULL, NULL, &extent);
    error = error != 0 ? error : gs_saved_log_continues(&rewinding->log, &extent.heads, ret_continues);
    gs_vector_close(&extent.heads);
    return error;
}

/* Brings the loaded backup to the target time if it can, and lowers `earliest_ms` to the time that it reaches. */
static int rewind_base(struct rewinding *rewinding, const char *path, const struct gs_backup *backup) {
    struct gs_restore_options *options = rewinding->destination->options;
    struct rewinding older = {.destination = rewinding->destination,
                              .path = path,
                              .backup = backup,
                              .scratch = rewinding->scratch,
                              .problem = rewinding->problem};
    uint64_t dropped = 0;
    int error = gs_point_in_time_restore(older.destination->store, options->at_ms, &dropped, older.problem);
    if (error == 0) {
        (void)snprintf(options->ret_base, sizeof options->ret_base, "%s", path);
    }
    error = error == GS_EGONE ? rewind_log(&older) : error;
    if (error == 0 && older.earliest_ms < rewinding->earliest_ms) {
        rewinding->earliest_ms = older.earliest_ms;
    }
    return error;
}

static int try_base(struct rewinding *rewinding, const char *path) {
    struct gs_backup older = {0};
    bool continues = false;
    int error = load_base(rewinding, path, &older);
    error = error != 0 ? error : check_history(rewinding, &continues);
    error = error != 0 || !continues ? error : rewind_base(rewinding, path, &older);
    gs_backup_close(&older);
    return error;
}

static int try_candidates(struct rewinding *rewinding) {
    char path[PATH_MAX];
    int error = 0;
    for (uint64_t rank = 0; error == 0 && !is_reached(rewinding);) {
        rank = find_next(rewinding, rank, path);
        /* After the first backup that the log continues, a later one cannot reach an earlier time. */
        if (rank == 0 || (rank > rewinding->at_ms && rewinding->earliest_ms < rewinding->log.extent.last_ms)) {
            break;
        }
        error = try_base(rewinding, path);
    }
    return error;
}

/* Saves the log of the loaded store, and replaces that store with one at the target time, if `is_reached` afterward. */
static int rewind_log(struct rewinding *rewinding) {
    struct gs_destination *destination = rewinding->destination;
    const uint64_t at_ms = destination->options->at_ms;
    struct gs_log_extent extent = {0};
    rewinding->base_ms = gs_hlc_ms(destination->store->log_base.clock);
    rewinding->at_ms = at_ms > rewinding->base_ms ? at_ms : rewinding->base_ms;
    int error = gs_saved_log_fill(&rewinding->log, rewinding->scratch, destination->store);
    rewinding->earliest_ms = rewinding->log.extent.last_ms;
    if (error == 0) {
        error = rewinding->base != NULL ? try_base(rewinding, rewinding->base) : try_candidates(rewinding);
    }
    if (error == 0 && is_reached(rewinding)) {
        error = gs_point_in_time_scan(destination->store, NULL, NULL, &extent);
        error = error != 0 ? error : gs_saved_log_apply(&rewinding->log, at_ms, &extent.heads, destination->store);
    }
    gs_vector_close(&extent.heads);
    gs_saved_log_close(&rewinding->log);
    return error;
}

static int reject_time(const struct rewinding *rewinding) {
    char earliest[25], base[25];
    gs_hlc_format(gs_hlc_from_ms(rewinding->earliest_ms), earliest);
    gs_hlc_format(gs_hlc_from_ms(rewinding->base_ms), base);
    return gs_problem_set(rewinding->problem, GS_EINVAL, NULL,
                          "the earliest reachable time is %s. This backup's log is complete only after %s; add older "
                          "backups to its folder, or restore an older backup",
                          earliest, base);
}

/* An audit log inside the database is carried over, so that it does not end with the base backup. */
static int replace_store(struct rewinding *rewinding) {
    const struct gs_backup_location *to = rewinding->destination->to;
    const struct gs_restore_options *options = rewinding->destination->options;
    const struct gs_audit_location stored = {to->store, to->data_dir};
    const struct gs_audit_location saved = {GS_STORE_DEFAULT_PREFIX GS_STORE_DEFAULT_FILE, rewinding->scratch};
    const bool has_audit = gs_store_engine_of(to->store, NULL)->audit_file == NULL;
    int error = has_audit ? gs_audit_copy(stored, saved, &options->progress, rewinding->problem) : 0;
    error = error != 0 ? error : rewind_log(rewinding);
    if (error == 0 && !is_reached(rewinding)) {
        return reject_time(rewinding);
    }
    return error == 0 && has_audit ? gs_audit_replace(saved, stored, &options->progress, rewinding->problem) : error;
}

int gs_backup_rewind(struct gs_destination *destination, const char *path, const struct gs_backup *backup,
                     struct gs_problem *problem) {
    struct gs_restore_options *options = destination->options;
    char scratch[PATH_MAX];
    struct rewinding rewinding = {.destination = destination,
                                  .path = path,
                                  .backup = backup,
                                  .base = options->base,
                                  .scratch = scratch,
                                  .problem = problem};
    int error = gs_backup_path(destination->to->data_dir, "restore.part", scratch, problem);
    if (error != 0) {
        return error;
    }
    gs_backup_remove_folder(scratch); /* of an interrupted restore */
    error = options->has_at
                ? gs_point_in_time_restore(destination->store, options->at_ms, &options->ret_dropped, problem)
                : 0;
    if (error != GS_EGONE) {
        return error;
    }
    if (mkdir(scratch, 0700) != 0) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", scratch, strerror(errno));
    }
    error = replace_store(&rewinding);
    if (error != 0 && problem->detail[0] == '\0') {
        const char *trouble = destination->store != NULL ? destination->store->trouble : "";
        gs_problem_set(problem, error, NULL, "cannot copy the log through %s: %s", scratch,
                       trouble[0] != '\0' ? trouble : gs_error_message(error));
    }
    gs_backup_remove_folder(scratch);
    return error;
}
