#include "node/backup/backup.h"

#include "node/backup/manifest.h"
#include "node/backup/point_in_time.h"
#include "node/backup/timeline.h"
#include "node/core/closing/confirm.h"
#include "node/history/verify_checkpoint.h"
#include "node/store/engine.h"
#include "node/store/shared.h"
#include "node/store/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static const char self_note[] = "self"; /* This note identifies the incarnation, which a copy must never continue. */

void gs_backup_close(struct gs_backup *backup) {
    gs_buffer_close(&backup->named);
}

static int join(const char *folder, const char *name, char ret_path[PATH_MAX], struct gs_problem *problem) {
    int length = snprintf(ret_path, PATH_MAX, "%s/%s", folder, name);
    return length > 0 && length < PATH_MAX
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, "%s: the path is too long", folder);
}

/* Removes a folder with at most one level of subfolders, as a backup has. */
static void remove_folder(const char *path) {
    DIR *files = opendir(path);
    struct dirent *entry;
    while (files != NULL && (entry = readdir(files)) != NULL) {
        char name[PATH_MAX];
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            join(path, entry->d_name, name, NULL) == 0 && unlink(name) != 0) {
            remove_folder(name);
        }
    }
    if (files != NULL) {
        closedir(files);
    }
    (void)rmdir(path);
}

static int put_note(void *context, const char *name, struct gs_slice bytes) {
    bool of_original = strcmp(name, self_note) == 0 || strcmp(name, GS_NOTE_UNCONFIRMED) == 0;
    return of_original ? 0 : gs_notes_put(context, name, bytes);
}

/* `from` may be NULL or absent. */
static int copy_notes(const char *from, const char *to, struct gs_problem *problem) {
    if (mkdir(to, 0700) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", to, strerror(errno));
    }
    return from != NULL && access(from, F_OK) == 0 ? gs_notes_visit(from, put_note, (void *)to, problem) : 0;
}

/* With GS_STANDBY the notes are in the database, and those in the data directory may be outdated. */
static int copy_current_notes(const char *url, const char *directory, const char *to, struct gs_problem *problem) {
    struct gs_shared *shared = NULL;
    struct gs_shared_state state = {0};
    if (gs_shared_open(url, GS_SHARED_OBSERVER, &shared) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    int error = shared != NULL ? shared->methods->read_state(shared, &state, problem) : 0;
    error = error != 0 ? error : copy_notes(state.is_complete ? NULL : directory, to, problem);
    if (error == 0 && state.in_use) {
        error = shared->methods->visit_notes(shared, put_note, (void *)to, problem);
    }
    gs_shared_close(shared);
    return error;
}

static void on_progress(void *context, uint64_t done) {
    (void)context;
    (void)done;
}

static int look_through(const char *url, const struct gs_trust *trust, struct gs_backup *backup,
                        struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    struct gs_verify_report report = {0};
    int error = gs_store_look(url, &reader, problem);
    if (error != 0) {
        return error;
    }
    struct gs_verify verify = {.reader = reader, .trust = trust, .progress = on_progress};
    error = gs_verify_checkpoint(reader, &report, &verify.checkpoint_low);
    error = error != 0 ? error : reader->methods->begin(reader);
    error = error != 0 ? error : gs_verify_run(&verify, &report);
    reader->methods->end(reader);
    reader->methods->close(reader);
    backup->records = report.records;
    backup->findings += report.findings;
    gs_buffer_append(&backup->named, report.named.bytes, report.named.length);
    gs_verify_report_close(&report);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "the copy cannot be read: %s", gs_error_message(error));
}

/* Verifies the copy of an embedded store. */
static int verify_copy(const struct gs_store_engine *engine, const char *file, const struct gs_trust *trust,
                       struct gs_backup *backup, struct gs_problem *problem) {
    char url[2 * PATH_MAX];
    (void)snprintf(url, sizeof url, "%s%s", engine->prefixes[0], file);
    return look_through(url, trust, backup, problem);
}

static int copy_audit(const struct gs_store_engine *engine, const char *data_dir, const char *folder,
                      struct gs_problem *problem) {
    char from[PATH_MAX], to[PATH_MAX];
    int error = join(data_dir, engine->audit_file, from, problem);
    error = error != 0 ? error : join(folder, engine->audit_file, to, problem);
    return error == 0 && access(from, F_OK) == 0 ? engine->dump(from, to, problem) : error;
}

/* The dump of a server cannot be opened as a store, so the original is verified in its place. */
static int copy_store(const struct gs_backup_location *from, const char *folder, const struct gs_trust *trust,
                      struct gs_backup *backup, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(from->store, NULL);
    char to[PATH_MAX];
    int error = join(folder, engine->dump_file, to, problem);
    error = error != 0 ? error : engine->dump(gs_store_location(engine, from->store), to, problem);
    if (error == 0) {
        error = engine->is_server ? look_through(from->store, trust, backup, problem)
                                  : verify_copy(engine, to, trust, backup, problem);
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
                struct gs_backup *backup, struct gs_problem *problem) {
    char notes[PATH_MAX], to[PATH_MAX];
    struct timespec now;
    int error = join(from->data_dir, "notes", notes, problem);
    error = error != 0 ? error : join(folder, "notes", to, problem);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    gs_hlc_format(gs_hlc_from_ms((uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000), backup->made_at);
    /* First: what is decided while the store is copied must not be in the store alone. */
    error = error != 0 ? error : copy_current_notes(from->store, notes, to, problem);
    error = error != 0 ? error : gs_timeline_read(&(struct gs_note_place){.directory = to}, backup->timeline, problem);
    error = error != 0 ? error : copy_store(from, folder, trust, backup, problem);
    return error != 0 ? error : gs_manifest_write(folder, backup, problem);
}

int gs_backup_make(const struct gs_backup_location *from, const char *path, const char *region,
                   const struct gs_trust *trust, struct gs_backup *ret_backup, struct gs_problem *problem) {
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
    if (mkdir(part, 0700) != 0) {
        return gs_problem_set(
            problem, GS_EIO, NULL, "cannot create %s: %s%s", part, strerror(errno),
            errno == EEXIST ? "; another backup is running there, or was interrupted and must be removed" : "");
    }
    (void)snprintf(ret_backup->engine, sizeof ret_backup->engine, "%s", engine->name);
    (void)snprintf(ret_backup->region, sizeof ret_backup->region, "%s", region);
    int error = fill(from, part, trust, ret_backup, problem);
    if (error == 0 && rename(part, path) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot rename %s: %s", part, strerror(errno));
    }
    if (error != 0) {
        remove_folder(part);
    }
    return error;
}

int gs_backup_check(const char *path, struct gs_backup *ret_backup, struct gs_problem *problem) {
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
    error = join(path, engine->dump_file, file, problem);
    struct gs_problem obstacle = {0};
    if (error == 0 && engine->is_server && engine->check_dump(file, &obstacle) != 0) {
        gs_backup_add_finding(ret_backup, "%s", obstacle.detail);
    }
    return error != 0 || engine->is_server ? error : verify_copy(engine, file, NULL, ret_backup, problem);
}

/* Copies to a new file, and syncs it to disk. */
static int copy_file(const char *from, const char *to, struct gs_problem *problem) {
    static uint8_t chunk[1 << 20];
    int in = open(from, O_RDONLY | O_CLOEXEC);
    int out = in >= 0 ? open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    bool made = out >= 0;
    ssize_t count = made ? 1 : -1;
    while (count > 0) {
        count = read(in, chunk, sizeof chunk);
        for (ssize_t at = 0; at < count;) {
            ssize_t written = write(out, chunk + at, (size_t)(count - at));
            if (written <= 0) {
                count = -1;
                break;
            }
            at += written;
        }
    }
    bool copied = count == 0 && fsync(out) == 0;
    int reason = errno;
    if (in >= 0) {
        close(in);
    }
    if (out >= 0) {
        close(out);
    }
    if (!copied && made) {
        (void)unlink(to);
    }
    return copied ? 0
                  : gs_problem_set(problem, reason == EEXIST ? GS_EBUSY : GS_EIO, NULL, "%s: %s", to, strerror(reason));
}

static int remove_note(void *context, const char *name, struct gs_slice bytes) {
    (void)bytes;
    return gs_notes_remove(context, name);
}

/* Replaces the existing notes with the timeline and, if this is the same region and not a point-in-time recovery, the
 * backup's notes. */
static int restore_notes(const char *path, const char *notes, const struct gs_backup *backup,
                         struct gs_restore_options *back, struct gs_problem *problem) {
    char from[PATH_MAX];
    bool same = !back->has_at && back->region[0] != '\0' && strcmp(back->region, backup->region) == 0;
    int error = join(path, "notes", from, problem);
    error = error != 0 ? error : gs_notes_visit(notes, remove_note, (void *)notes, problem);
    if (error == 0 && same) {
        error = copy_notes(from, notes, problem);
    }
    if (error == 0 && !back->has_at) {
        (void)snprintf(back->ret_timeline, sizeof back->ret_timeline, "%s", backup->timeline);
    }
    return error == 0 && back->ret_timeline[0] != '\0'
               ? gs_timeline_write(&(struct gs_note_place){.directory = notes}, back->ret_timeline, problem)
               : error;
}

/* The dump of a region with standbys has the original's notes. Any process may start first, so the restored notes
 * replace them in the database. A region with standbys also needs them there if the original had no standbys. */
static int replace_shared_notes(const struct gs_backup_location *to, struct gs_problem *problem) {
    struct gs_note_place place = {0};
    struct gs_shared_state state = {0};
    char notes[PATH_MAX];
    uint32_t count = 0;
    if (gs_shared_open(to->store, GS_SHARED_WRITER, &place.shared) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    int error = place.shared != NULL ? place.shared->methods->read_state(place.shared, &state, problem) : 0;
    if (error == 0 && place.shared != NULL && (state.in_use || to->has_standbys)) {
        error = join(to->data_dir, "notes", notes, problem);
        error = error != 0 ? error : gs_note_place_clear(&place, problem);
        error = error != 0 ? error : gs_shared_add_notes(place.shared, notes, &count, problem);
        error = error != 0 ? error : place.shared->methods->begin(place.shared, true, problem);
    }
    gs_shared_close(place.shared);
    return error;
}

/* Migrates the restored store, and truncates it to the requested time. */
static int settle(const struct gs_backup_location *to, struct gs_restore_options *back, struct gs_problem *problem) {
    struct gs_store *store = NULL;
    int error = gs_store_open(to->store, &store, problem);
    error = error != 0 ? error : replace_shared_notes(to, problem);
    if (error == 0 && back->has_at) {
        error = gs_point_in_time_restore(store, back->at_ms, &back->ret_dropped, problem);
    }
    if (store != NULL) {
        store->methods->close(store);
    }
    return error;
}

static int return_audit(const char *name, const char *path, const char *data_dir, struct gs_problem *problem) {
    char from[PATH_MAX], to[PATH_MAX];
    int error = join(path, name, from, problem);
    error = error != 0 ? error : join(data_dir, name, to, problem);
    return error == 0 && access(from, F_OK) == 0 && access(to, F_OK) != 0 ? copy_file(from, to, problem) : error;
}

static int return_store(const struct gs_store_engine *engine, const char *path, const struct gs_backup_location *to,
                        struct gs_restore_options *back, struct gs_problem *problem) {
    char from[PATH_MAX];
    const char *location = gs_store_location(engine, to->store);
    int error = join(path, engine->dump_file, from, problem);
    if (error != 0) {
        return error;
    }
    error = engine->is_server ? engine->load(location, from, problem) : copy_file(from, location, problem);
    error = error != 0 ? error : settle(to, back, problem);
    if (error != 0) {
        gs_store_remove_files(to->store);
        return error;
    }
    return engine->audit_file != NULL ? return_audit(engine->audit_file, path, to->data_dir, problem) : 0;
}

/* Nothing is replaced: what is there may be the only copy of something. */
static int check_free(const struct gs_store_engine *engine, const struct gs_backup_location *to,
                      struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    uint64_t last, indexed;
    const char *target = gs_store_file(to->store);
    if (target != NULL) {
        return access(target, F_OK) != 0
                   ? 0
                   : gs_problem_set(problem, GS_EBUSY, NULL,
                                    "%s already exists; stop the node and move its data directory aside", target);
    }
    int error = gs_store_look(to->store, &reader, problem);
    if (error != 0) {
        return error;
    }
    bool there = reader->methods->begin(reader) == 0 && reader->methods->extent(reader, &last, &indexed) == 0;
    reader->methods->end(reader);
    reader->methods->close(reader);
    return there ? gs_problem_set(problem, GS_EBUSY, NULL, "%s", engine->occupied) : 0;
}

int gs_backup_restore(const char *path, const struct gs_backup_location *to, struct gs_restore_options *back,
                      struct gs_problem *problem) {
    struct gs_backup backup = {0};
    char notes[PATH_MAX];
    const struct gs_store_engine *engine = gs_store_engine_of(to->store, problem);
    if (engine == NULL) {
        return GS_EINVAL;
    }
    /* A store that was damaged before it was copied may be the last copy, and a start can often repair it. */
    int error = gs_manifest_check(path, &backup, problem);
    if (error == 0 && backup.findings > 0) {
        const uint8_t *end = memchr(backup.named.bytes, '\n', backup.named.length);
        int length = (int)(end != NULL ? (size_t)(end - backup.named.bytes) : backup.named.length);
        error = gs_problem_set(problem, GS_ECORRUPT, NULL, "%.*s (globalstate backup --check lists all damage)", length,
                               (const char *)backup.named.bytes);
    }
    if (error == 0 && (engine->dump == NULL || strcmp(backup.engine, engine->name) != 0)) {
        error = gs_problem_set(
            problem, GS_EINVAL, NULL,
            "this is a %s backup; restore it to that engine, then copy the log with globalstate replay --from-store",
            backup.engine);
    }
    if (error == 0 && mkdir(to->data_dir, 0700) != 0 && errno != EEXIST) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", to->data_dir, strerror(errno));
    }
    if (back->has_at && back->timeline == NULL) {
        gs_timeline_generate(back->ret_timeline);
    } else if (back->has_at) {
        (void)snprintf(back->ret_timeline, sizeof back->ret_timeline, "%s", back->timeline);
    }
    error = error != 0 ? error : check_free(engine, to, problem);
    error = error != 0 ? error : join(to->data_dir, "notes", notes, problem);
    /* The timeline is written first. Without it, the store could connect to regions that reintroduce the discarded
     * events. */
    error = error != 0 ? error : restore_notes(path, notes, &backup, back, problem);
    error = error != 0 ? error : return_store(engine, path, to, back, problem);
    gs_backup_close(&backup);
    return error;
}
