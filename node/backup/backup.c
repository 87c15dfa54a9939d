#include "node/backup/backup.h"

#include "node/backup/convert.h"
#include "node/backup/data_files.h"
#include "node/backup/files.h"
#include "node/backup/manifest.h"
#include "node/backup/rewind.h"
#include "node/backup/successor.h"
#include "node/backup/timeline.h"
#include "node/base/system/file.h"
#include "node/history/verify_checkpoint.h"
#include "node/history/verify_notes.h"
#include "node/store/engine.h"
#include "node/store/restore.h"
#include "node/store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

void gs_backup_close(struct gs_backup *backup) {
    gs_buffer_close(&backup->named);
    gs_buffer_close(&backup->warnings);
}

static void on_progress(void *context, uint64_t done) {
    (void)context;
    (void)done;
}

/* `from` is the region of a new backup, whose `folder` takes the temporary file. Both are NULL for an existing one. */
static int look_through(const char *url, const char *folder, const struct gs_backup_location *from,
                        const struct gs_trust *trust, struct gs_backup *backup, struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    struct gs_verify_report report = {0};
    int error = gs_store_look(url, &reader, problem);
    if (error != 0) {
        return error;
    }
    struct gs_verify verify = {.engine = gs_store_engine_of(url, NULL),
                               .reader = reader,
                               .trust = trust,
                               .temporary_directory = folder,
                               .progress = on_progress};
    if (from != NULL) {
        verify.earlier = gs_last_backup_read(from->data_dir).verified;
    }
    error = gs_verify_checkpoint(&verify, &report);
    error = error != 0 ? error : gs_verify_notes(url, &report);
    error = error != 0 ? error : reader->methods->begin(reader);
    error = error != 0 ? error : gs_verify_run(&verify, &report);
    if (error == 0 && from != NULL && from->cluster_name != NULL) {
        backup->shard = gs_backup_read_shard(reader, from->cluster_name);
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
    backup->records = report.records;
    backup->verified = report.verified;
    backup->verified_earlier = report.verified_earlier;
    backup->findings += report.findings;
    gs_buffer_append(&backup->named, report.named.bytes, report.named.length);
    if (report.obstacle.detail[0] != '\0') {
        (void)gs_problem_set(problem, error, NULL, "%s", report.obstacle.detail);
    } else if (error != 0) {
        (void)gs_problem_set(problem, error, NULL, "the copy cannot be read: %s", gs_error_message(error));
    } else if (report.lacks_key) {
        error = gs_problem_set(problem, GS_EUNTRUSTED, NULL, GS_VERIFY_LACKS_KEY);
    }
    gs_verify_report_close(&report);
    return error;
}

/* Verifies the copy of an embedded store. */
static int verify_copy(const struct gs_store_engine *engine, const char *file, const char *folder,
                       const struct gs_backup_location *from, const struct gs_trust *trust, struct gs_backup *backup,
                       struct gs_problem *problem) {
    char url[2 * PATH_MAX];
    (void)snprintf(url, sizeof url, "%s%s", engine->prefixes[0], file);
    return look_through(url, folder, from, trust, backup, problem);
}

static int copy_audit(const struct gs_store_engine *engine, const char *data_dir, const char *folder,
                      struct gs_problem *problem) {
    char from[PATH_MAX], to[PATH_MAX];
    int error = gs_backup_path(data_dir, engine->audit_file, from, problem);
    error = error != 0 ? error : gs_backup_path(folder, engine->audit_file, to, problem);
    return error == 0 && access(from, F_OK) == 0 ? engine->dump(from, to, problem) : error;
}

static int predict(const struct gs_store_engine *engine, const char *dump, struct gs_backup *backup,
                   struct gs_problem *problem) {
    return engine->restore->predict != NULL ? engine->restore->predict(dump, &backup->warnings, problem) : 0;
}

/* The dump of a server cannot be opened as a store, so the original is verified in its place. */
static int copy_store(const struct gs_backup_location *from, const char *folder, const struct gs_trust *trust,
                      struct gs_backup *backup, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(from->store, NULL);
    char to[PATH_MAX];
    int error = gs_backup_path(folder, engine->dump_file, to, problem);
    error = error != 0 ? error : engine->dump(gs_store_location(engine, from->store), to, problem);
    error = error != 0 ? error : predict(engine, to, backup, problem);
    if (error == 0) {
        error = engine->is_server ? look_through(from->store, folder, from, trust, backup, problem)
                                  : verify_copy(engine, to, folder, from, trust, backup, problem);
    }
    if (error == 0 && backup->findings > 0) {
        return gs_problem_set(
            problem, GS_ECORRUPT, NULL,
            "the store is damaged, so no backup was created; repair it with globalstate sync --mode full, "
            "or see \"A checkpoint is damaged\" in the runbook");
    }
    return error == 0 && engine->audit_file != NULL ? copy_audit(engine, from->data_dir, folder, problem) : error;
}

static int fill(const struct gs_backup_location *from, const char *folder, const struct gs_trust *trust,
                gs_key_file_check check_keys, struct gs_backup *backup, struct gs_problem *problem) {
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    gs_hlc_format(gs_hlc_from_ms((uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000), backup->made_at);
    /* First: what is decided while the store is copied must not be in the store alone. */
    int error = gs_data_files_copy_notes(from, folder, backup, problem);
    error = error != 0 ? error : copy_store(from, folder, trust, backup, problem);
    /* Last, because a key leaves the checkpoint only after its file is written. */
    error = error != 0 ? error : gs_data_files_copy_keys(from, folder, problem);
    error = error != 0 ? error : gs_data_files_verify(folder, check_keys, backup, problem);
    if (error == 0 && backup->findings > 0) {
        return gs_problem_set(problem, GS_ECORRUPT, NULL,
                              "a file is damaged, so no backup was created; see \"Old idempotency keys cannot be "
                              "read\" or \"Metadata is damaged\" in the runbook");
    }
    return error != 0 ? error : gs_manifest_write(folder, backup, problem);
}

/* Returns a descriptor that holds the lock of one of this user's folders, or -1. */
static int lock_folder(const char *path) {
    struct stat status;
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder >= 0 &&
        (fstat(folder, &status) != 0 || status.st_uid != geteuid() || flock(folder, LOCK_EX | LOCK_NB) != 0)) {
        close(folder);
        return -1;
    }
    return folder;
}

/* A folder that no process has locked is left from an interrupted backup. */
static int begin_part(const char *part, int *ret_lock, struct gs_problem *problem) {
    const int leftover = lock_folder(part);
    if (leftover >= 0) {
        gs_backup_remove_folder(part);
        close(leftover);
    }
    if (mkdir(part, S_IRWXU) != 0) {
        return gs_problem_set(
            problem, GS_EIO, NULL, "cannot create %s: %s%s", part, strerror(errno),
            errno == EEXIST ? "; another backup is running there, or was interrupted and must be removed" : "");
    }
    *ret_lock = lock_folder(part);
    return 0;
}

int gs_backup_make(const struct gs_backup_location *from, const char *path, const char *region,
                   const struct gs_trust *trust, gs_key_file_check check_keys, struct gs_backup *ret_backup,
                   struct gs_problem *problem) {
    char part[PATH_MAX];
    const char *file = gs_store_file(from->store);
    const struct gs_store_engine *engine = gs_store_engine_of(from->store, problem);
    if (engine == NULL) {
        return GS_EINVAL;
    }
    if (engine->dump == NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "a %s store cannot be backed up", engine->name);
    }
    if (file != NULL && access(file, R_OK) != 0) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot read the store at %s: %s", file, strerror(errno));
    }
    if (access(path, F_OK) == 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s already exists", path);
    }
    int length = snprintf(part, sizeof part, "%s.part", path);
    if (length < 0 || (size_t)length >= sizeof part) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path is too long");
    }
    int lock = -1;
    int error = engine->restore->check_finished(gs_store_location(engine, from->store), problem);
    error = error != 0 ? error : begin_part(part, &lock, problem);
    if (error != 0) {
        return error;
    }
    (void)snprintf(ret_backup->engine, sizeof ret_backup->engine, "%s", engine->name);
    (void)snprintf(ret_backup->region, sizeof ret_backup->region, "%s", region);
    error = fill(from, part, trust, check_keys, ret_backup, problem);
    error = error != 0 ? error : gs_file_commit(part, path, problem);
    if (error != 0) {
        gs_backup_remove_folder(part);
    }
    if (lock >= 0) {
        close(lock);
    }
    return error;
}

int gs_backup_check(const char *path, gs_key_file_check check_keys, struct gs_backup *ret_backup,
                    struct gs_problem *problem) {
    char file[PATH_MAX];
    int error = gs_manifest_check(path, ret_backup, problem);
    if (error != 0 || ret_backup->findings > 0) {
        return error;
    }
    const struct gs_store_engine *engine = gs_store_engine_named(ret_backup->engine);
    if (engine == NULL || engine->dump == NULL) {
        return gs_problem_set(problem, GS_EVERSION, NULL, "this program cannot restore a %s backup",
                              ret_backup->engine);
    }
    error = gs_data_files_verify(path, check_keys, ret_backup, problem);
    error = error != 0 ? error : gs_backup_path(path, engine->dump_file, file, problem);
    struct gs_problem obstacle = {0};
    if (error == 0 && engine->is_server &&
        (engine->check_dump(file, &obstacle) != 0 || predict(engine, file, ret_backup, &obstacle) != 0)) {
        gs_backup_add_finding(ret_backup, "%s", obstacle.detail);
    }
    return error != 0 || engine->is_server ? error : verify_copy(engine, file, NULL, NULL, NULL, ret_backup, problem);
}

static int restore_dump(const char *path, const struct gs_backup *backup, struct gs_destination *destination,
                        struct gs_problem *problem) {
    int error = gs_destination_fill(destination, path, problem);
    error = error != 0 ? error : gs_backup_rewind(destination, path, backup, problem);
    return error != 0 ? error : gs_destination_finish(destination, path, backup, problem);
}

/* A restore that was interrupted just after its last commit has not printed its timeline. */
static void name_timeline(const char *url, struct gs_problem *problem) {
    const struct gs_problem cause = *problem;
    struct gs_buffer name = {0};
    if (gs_note_look(url, GS_NOTE_TIMELINE, &name, NULL) == 0) {
        gs_problem_set(problem, GS_EBUSY, NULL, "%s. That store is on the timeline %.*s", cause.detail,
                       (int)name.length, (const char *)name.bytes);
    }
    gs_buffer_close(&name);
}

int gs_backup_restore(const char *path, const struct gs_backup_location *to, struct gs_restore_options *back,
                      struct gs_problem *problem) {
    struct gs_backup backup = {0};
    const struct gs_store_engine *engine = gs_store_engine_of(to->store, problem);
    if (engine == NULL) {
        return GS_EINVAL;
    }
    /* A store that was damaged before it was copied may be the last copy, and a start can often repair it. */
    int error = gs_manifest_require_intact(path, &backup, problem);
    error = error != 0 ? error : gs_backup_check_target(&backup, to->data_dir, back, problem);
    const bool converts = engine->conversion != NULL && strcmp(backup.engine, engine->conversion->source) == 0;
    if (error == 0 && !converts && (engine->dump == NULL || strcmp(backup.engine, engine->name) != 0)) {
        error = gs_problem_set(
            problem, GS_EINVAL, NULL,
            "this is a %s backup, which cannot be converted to %s; set DATABASE_URL to an empty %s database",
            backup.engine, engine->name, backup.engine);
    }
    error = error != 0 ? error : gs_backup_make_folder(to->data_dir, problem);
    if (back->has_at && back->timeline == NULL) {
        gs_timeline_generate(back->ret_timeline);
    } else {
        (void)snprintf(back->ret_timeline, sizeof back->ret_timeline, "%s",
                       back->has_at ? back->timeline : backup.timeline);
    }
    if (error == 0) {
        struct gs_destination destination = gs_destination_make(to, back);
        back->ret_converts = converts;
        error = converts ? gs_backup_convert(path, &backup, &destination, problem)
                         : restore_dump(path, &backup, &destination, problem);
        gs_destination_close(&destination, error);
        if (error == GS_EBUSY && back->has_at && !destination.keeps_mark) {
            name_timeline(to->store, problem);
        }
    }
    gs_backup_close(&backup);
    return error;
}
