#include "node/backup/backup.h"

#include "node/backup/manifest.h"
#include "node/backup/moment.h"
#include "node/backup/timeline.h"
#include "node/core/closing/confirm.h"
#include "node/history/verify.h"
#include "node/store/dump.h"
#include "node/store/notes.h"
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

static const char sqlite_prefix[] = "sqlite:";
static const char self_note[] = "self"; /* of a life that a copy never goes on with */

void gs_backup_close(struct gs_backup *backup) {
    gs_buffer_close(&backup->named);
}

static int join(const char *folder, const char *name, char ret_path[PATH_MAX], struct gs_problem *problem) {
    int length = snprintf(ret_path, PATH_MAX, "%s/%s", folder, name);
    return length > 0 && length < PATH_MAX
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, "%s: the path is too long", folder);
}

/* The file of an SQLite store; NULL: it is another engine's. */
static const char *sqlite_path(const char *url) {
    return strncmp(url, sqlite_prefix, sizeof sqlite_prefix - 1) == 0 ? url + sizeof sqlite_prefix - 1 : NULL;
}

/* A folder with files and folders of files, as a backup is. */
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

static int copy_notes(const char *from, const char *to, struct gs_problem *problem) {
    if (mkdir(to, 0700) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", to, strerror(errno));
    }
    return access(from, F_OK) == 0 ? gs_notes_visit(from, put_note, (void *)to, problem) : 0;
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
    const struct gs_verify verify = {.reader = reader, .trust = trust, .progress = on_progress};
    error = reader->methods->begin(reader);
    error = error != 0 ? error : gs_verify_run(&verify, &report);
    reader->methods->end(reader);
    reader->methods->close(reader);
    backup->records = report.records;
    backup->findings += report.findings;
    gs_buffer_append(&backup->named, report.named.bytes, report.named.length);
    gs_verify_report_close(&report);
    if (error == 0 && backup->findings > 0) {
        return gs_problem_set(
            problem, GS_ECORRUPT, NULL,
            "the store is damaged, so no backup was created; repair it with globalstate sync --mode full");
    }
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "the copy cannot be read: %s", gs_error_message(error));
}

static int copy_sqlite(const struct gs_backup_place *from, const char *folder, const struct gs_trust *trust,
                       struct gs_backup *backup, struct gs_problem *problem) {
    char to[PATH_MAX], url[PATH_MAX + sizeof sqlite_prefix], audit[PATH_MAX];
    int error = join(folder, "store.db", to, problem);
    error = error != 0 ? error : gs_dump_sqlite(sqlite_path(from->store), to, problem);
    (void)snprintf(url, sizeof url, "%s%s", sqlite_prefix, to);
    error = error != 0 ? error : look_through(url, trust, backup, problem);
    error = error != 0 ? error : join(from->data_dir, "audit.db", audit, problem);
    error = error != 0 ? error : join(folder, "audit.db", to, problem);
    return error == 0 && access(audit, F_OK) == 0 ? gs_dump_sqlite(audit, to, problem) : error;
}

static int copy_postgres(const struct gs_backup_place *from, const char *folder, const struct gs_trust *trust,
                         struct gs_backup *backup, struct gs_problem *problem) {
    char to[PATH_MAX];
    int error = join(folder, "store.dump", to, problem);
    error = error != 0 ? error : gs_dump_postgres(from->store, to, problem);
    error = error != 0 ? error : gs_dump_read_postgres(to, problem);
    return error != 0 ? error : look_through(from->store, trust, backup, problem);
}

static int fill(const struct gs_backup_place *from, const char *folder, const struct gs_trust *trust,
                struct gs_backup *backup, struct gs_problem *problem) {
    char notes[PATH_MAX], to[PATH_MAX];
    struct timespec now;
    int error = join(from->data_dir, "notes", notes, problem);
    error = error != 0 ? error : join(folder, "notes", to, problem);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    gs_hlc_format(gs_hlc_from_ms((uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000), backup->made_at);
    /* First: what is decided while the store is copied must not be in the store alone. */
    error = error != 0 ? error : copy_notes(notes, to, problem);
    error = error != 0 ? error : gs_timeline_read(to, backup->timeline, problem);
    if (error == 0) {
        error = sqlite_path(from->store) != NULL ? copy_sqlite(from, folder, trust, backup, problem)
                                                 : copy_postgres(from, folder, trust, backup, problem);
    }
    return error != 0 ? error : gs_manifest_write(folder, backup, problem);
}

int gs_backup_make(const struct gs_backup_place *from, const char *path, const char *region,
                   const struct gs_trust *trust, struct gs_backup *ret_backup, struct gs_problem *problem) {
    char part[PATH_MAX];
    const char *file = sqlite_path(from->store);
    if (file == NULL && !gs_store_url_is_postgres(from->store)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "only sqlite:PATH and postgres://… can be backed up");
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
    (void)snprintf(ret_backup->engine, sizeof ret_backup->engine, "%s", file != NULL ? "sqlite" : "postgres");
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
    return gs_manifest_check(path, ret_backup, problem);
}

/* A new file, on the disk. */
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

/* What the node is to remember: nothing of what was there; what the backup has, if it is this region's and the time
 * since is wanted; and the timeline. */
static int return_notes(const char *path, const char *notes, const struct gs_backup *backup,
                        struct gs_backup_return *back, struct gs_problem *problem) {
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
    return error == 0 && back->ret_timeline[0] != '\0' ? gs_timeline_write(notes, back->ret_timeline, problem) : error;
}

/* The store as it was made from the backup, brought up to date and back to the moment. */
static int settle(const struct gs_backup_place *to, struct gs_backup_return *back, struct gs_problem *problem) {
    struct gs_store *store = NULL;
    int error = gs_store_open(to->store, &store, problem);
    if (error == 0 && back->has_at) {
        error = gs_moment_return(store, back->at_ms, &back->ret_dropped, problem);
    }
    if (store != NULL) {
        store->methods->close(store);
    }
    return error;
}

static int return_sqlite(const char *path, const struct gs_backup_place *to, struct gs_backup_return *back,
                         struct gs_problem *problem) {
    static const char *const ends[] = {"", "-wal", "-shm", ".lock"};
    char from[PATH_MAX], audit[PATH_MAX], file[PATH_MAX];
    const char *target = sqlite_path(to->store);
    int error = join(path, "store.db", from, problem);
    if (error != 0) {
        return error;
    }
    error = copy_file(from, target, problem);
    error = error != 0 ? error : settle(to, back, problem);
    for (size_t i = 0; error != 0 && i < sizeof ends / sizeof ends[0]; i++) {
        (void)snprintf(file, sizeof file, "%.4000s%s", target, ends[i]);
        (void)unlink(file);
    }
    error = error != 0 ? error : join(path, "audit.db", from, problem);
    error = error != 0 ? error : join(to->data_dir, "audit.db", audit, problem);
    return error == 0 && access(from, F_OK) == 0 && access(audit, F_OK) != 0 ? copy_file(from, audit, problem) : error;
}

/* Nothing is replaced: what is there may be the only copy of something. */
static int check_free(const struct gs_backup_place *to, struct gs_problem *problem) {
    struct gs_history_reader *reader = NULL;
    uint64_t last, indexed;
    const char *target = sqlite_path(to->store);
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
    return !there ? 0
                  : gs_problem_set(
                        problem, GS_EBUSY, NULL,
                        "the database already has a schema global_state; use an empty database or rename the schema");
}

static int return_postgres(const char *path, const struct gs_backup_place *to, struct gs_backup_return *back,
                           struct gs_problem *problem) {
    char from[PATH_MAX];
    int error = join(path, "store.dump", from, problem);
    error = error != 0 ? error : gs_dump_load_postgres(to->store, from, problem);
    return error != 0 ? error : settle(to, back, problem);
}

int gs_backup_restore(const char *path, const struct gs_backup_place *to, struct gs_backup_return *back,
                      struct gs_problem *problem) {
    struct gs_backup backup = {0};
    char notes[PATH_MAX];
    bool to_sqlite = sqlite_path(to->store) != NULL;
    int error = gs_backup_check(path, &backup, problem);
    if (error == 0 && backup.findings > 0) {
        const uint8_t *end = memchr(backup.named.bytes, '\n', backup.named.length);
        int length = (int)(end != NULL ? (size_t)(end - backup.named.bytes) : backup.named.length);
        error = gs_problem_set(problem, GS_ECORRUPT, NULL, "%.*s (globalstate backup --check lists all damage)", length,
                               (const char *)backup.named.bytes);
    }
    if (error == 0 && to_sqlite != (strcmp(backup.engine, "sqlite") == 0)) {
        error = gs_problem_set(
            problem, GS_EINVAL, NULL,
            "this is a %s backup; restore it to that engine, then copy the log with globalstate replay --from-store",
            backup.engine);
    }
    if (error == 0 && mkdir(to->data_dir, 0700) != 0 && errno != EEXIST) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", to->data_dir, strerror(errno));
    }
    if (back->has_at && back->timeline == NULL) {
        gs_timeline_draw(back->ret_timeline);
    } else if (back->has_at) {
        (void)snprintf(back->ret_timeline, sizeof back->ret_timeline, "%s", back->timeline);
    }
    error = error != 0 ? error : check_free(to, problem);
    error = error != 0 ? error : join(to->data_dir, "notes", notes, problem);
    /* The timeline first: a store without it would link with regions that bring the unwanted time back. */
    error = error != 0 ? error : return_notes(path, notes, &backup, back, problem);
    if (error == 0) {
        error = to_sqlite ? return_sqlite(path, to, back, problem) : return_postgres(path, to, back, problem);
    }
    gs_backup_close(&backup);
    return error;
}
