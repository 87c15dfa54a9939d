#include "node/backup/data_files.h"

#include "node/backup/files.h"
#include "node/backup/manifest.h"
#include "node/backup/timeline.h"
#include "node/base/system/file.h"
#include "node/core/identity/catch_up.h"
#include "node/store/note_migration.h"
#include "node/store/reason.h"
#include "node/store/shared.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTES "notes"
#define KEYS "notes.requests"

/* The same subfolder of a backup and of a data directory. */
struct transfer {
    char from[PATH_MAX], to[PATH_MAX];
    bool copies_stored; /* also the notes that belong in a store */
    struct gs_shared *shared;
    struct gs_problem *problem;
};

static int begin_transfer(struct transfer *transfer, const char *from, const char *to, const char *name) {
    const int error = gs_backup_path(from, name, transfer->from, transfer->problem);
    return error != 0 ? error : gs_backup_path(to, name, transfer->to, transfer->problem);
}

static bool is_absent(const char *path) {
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* A file that a running node has just removed is no error. */
static int copy_file(void *context, const char *name) {
    const struct transfer *transfer = context;
    char from[PATH_MAX], part[PATH_MAX], to[PATH_MAX];
    int error = gs_backup_path(transfer->from, name, from, transfer->problem);
    error = error != 0 ? error : gs_backup_path(transfer->to, "copy.part", part, transfer->problem);
    error = error != 0 ? error : gs_backup_path(transfer->to, name, to, transfer->problem);
    if (error != 0 || is_absent(from)) {
        return error;
    }
    (void)mkdir(transfer->to, S_IRWXU); /* the copy reports a failure */
    error = gs_file_copy(from, part, transfer->problem);
    error = error != 0 ? error : gs_file_commit(part, to, transfer->problem);
    return error == GS_ENOTFOUND ? 0 : error;
}

static bool is_damaged(const char *folder, const char *name) {
    struct gs_buffer bytes = {0};
    const int error = gs_notes_read(folder, name, &bytes);
    gs_buffer_close(&bytes);
    return error != 0;
}

static int copy_note(void *context, const char *name) {
    const struct transfer *transfer = context;
    const struct gs_note_kind *kind = gs_note_kind_of(name);
    char file[GS_NOTES_NAME_MAX + sizeof ".note"];
    if (kind->restore == GS_NOTE_NEVER_RESTORED || (gs_note_is_stored(name) && !transfer->copies_stored) ||
        (kind->damage == GS_NOTE_DISPOSABLE && !gs_note_is_stored(name) && is_damaged(transfer->from, name))) {
        return 0;
    }
    (void)snprintf(file, sizeof file, "%s.note", name);
    return copy_file(context, file);
}

static int visit_notes(const char *folder, int (*visit)(void *context, const char *name), void *context,
                       struct gs_problem *problem) {
    return is_absent(folder) ? 0 : gs_notes_list(folder, visit, context, problem);
}

/* A complete file is named TIME-NUMBER, in hexadecimal. */
static int visit_keys(const char *folder, int (*visit)(void *context, const char *name), void *context,
                      struct gs_problem *problem) {
    DIR *files = opendir(folder);
    int error = 0;
    if (files == NULL) {
        return errno == ENOENT ? 0 : gs_problem_set(problem, GS_EIO, NULL, "%s: %s", folder, strerror(errno));
    }
    while (error == 0) {
        errno = 0;
        const struct dirent *entry = readdir(files);
        if (entry == NULL) {
            error = errno != 0 ? gs_problem_set(problem, GS_EIO, NULL, "%s: %s", folder, strerror(errno)) : 0;
            break;
        }
        error = entry->d_name[strspn(entry->d_name, "0123456789abcdef-")] == '\0' ? visit(context, entry->d_name) : 0;
    }
    closedir(files);
    return error;
}

/* Beside a migrated store, the files of stored notes are only copies, and may be outdated. */
int gs_data_files_copy_notes(const struct gs_backup_location *from, const char *folder, struct gs_backup *backup,
                             struct gs_problem *problem) {
    struct transfer transfer = {.problem = problem};
    struct gs_buffer bytes = {0};
    int error = gs_note_look(from->store, GS_NOTE_MIGRATED, &bytes, problem);
    transfer.copies_stored = error == GS_ENOTFOUND;
    error = error != 0 && error != GS_ENOTFOUND ? error : begin_transfer(&transfer, from->data_dir, folder, NOTES);
    error = error != 0 ? error : gs_backup_make_folder(transfer.to, problem);
    error = error != 0 ? error : visit_notes(transfer.from, copy_note, &transfer, problem);
    bytes.length = 0;
    error = error != 0 ? error : gs_note_look(from->store, GS_NOTE_TIMELINE, &bytes, problem);
    if (error == 0) {
        (void)snprintf(backup->timeline, sizeof backup->timeline, "%.*s", (int)bytes.length, (const char *)bytes.bytes);
    } else if (error == GS_ENOTFOUND) {
        error = gs_timeline_read(&(struct gs_note_place){.directory = transfer.to}, backup->timeline, problem);
    }
    gs_buffer_close(&bytes);
    return error;
}

/* The manifest syncs the file. A running node removes expired files. */
static int download(const struct transfer *transfer, const char *name) {
    struct gs_shared *shared = transfer->shared;
    struct gs_buffer bytes = {0};
    char to[PATH_MAX];
    (void)mkdir(transfer->to, S_IRWXU); /* the write reports a failure */
    int error = gs_notes_name_valid(name) ? gs_backup_path(transfer->to, name, to, transfer->problem) : GS_ENOTFOUND;
    error = error != 0 ? error : shared->methods->read_file(shared, name, &bytes, transfer->problem);
    if (error == 0) {
        error = gs_file_write(to, S_IRUSR | S_IWUSR, gs_slice_make(bytes.bytes, bytes.length), transfer->problem);
    }
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* The dump has the database's files too, but there they cannot be verified. */
int gs_data_files_copy_keys(const struct gs_backup_location *from, const char *folder, struct gs_problem *problem) {
    struct transfer transfer = {.problem = problem};
    struct gs_shared_state state = {0};
    struct gs_buffer names = {0};
    int error = begin_transfer(&transfer, from->data_dir, folder, KEYS);
    error = error != 0 ? error : visit_keys(transfer.from, copy_file, &transfer, problem);
    gs_shared_open(from->store, GS_SHARED_OBSERVER, &transfer.shared);
    struct gs_shared *shared = transfer.shared;
    error = error != 0 || shared == NULL ? error : shared->methods->read_state(shared, &state, problem);
    error = error != 0 || !state.has_files ? error : shared->methods->list_files(shared, &names, problem);
    for (size_t at = 0; error == 0 && at < names.length; at += GS_SHARED_NAME_SIZE) {
        error = download(&transfer, (const char *)names.bytes + at);
    }
    gs_buffer_close(&names);
    gs_shared_close(shared);
    return error;
}

struct verification {
    char folder[PATH_MAX];
    gs_key_file_check check_keys;
    struct gs_backup *backup;
};

static int verify_note(void *context, const char *name) {
    const struct verification *verification = context;
    if (is_damaged(verification->folder, name)) {
        gs_backup_add_finding(verification->backup, NOTES "/%s.note is damaged", name);
    }
    return 0;
}

static int verify_keys(void *context, const char *name) {
    const struct verification *verification = context;
    if (!verification->check_keys(verification->folder, name)) {
        gs_backup_add_finding(verification->backup, KEYS "/%s, a file of idempotency keys, is damaged", name);
    }
    return 0;
}

int gs_data_files_verify(const char *folder, gs_key_file_check check_keys, struct gs_backup *backup,
                         struct gs_problem *problem) {
    struct verification verification = {.check_keys = check_keys, .backup = backup};
    int error = gs_backup_path(folder, NOTES, verification.folder, problem);
    error = error != 0 ? error : visit_notes(verification.folder, verify_note, &verification, problem);
    error = error != 0 ? error : gs_backup_path(folder, KEYS, verification.folder, problem);
    return error != 0 ? error : visit_keys(verification.folder, verify_keys, &verification, problem);
}

static int upload(void *context, const char *name) {
    const struct transfer *transfer = context;
    struct gs_shared *shared = transfer->shared;
    struct stat status = {0};
    char path[PATH_MAX];
    int error = gs_backup_path(transfer->from, name, path, transfer->problem);
    const int file = error == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    const bool is_open = file >= 0 && fstat(file, &status) == 0;
    const size_t size = (size_t)status.st_size;
    void *bytes = is_open && size > 0 ? mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0) : MAP_FAILED;
    if (bytes != MAP_FAILED) {
        error = shared->methods->put_file(shared, name, strtoull(name, NULL, 16), gs_slice_make(bytes, size),
                                          transfer->problem);
        (void)munmap(bytes, size);
    } else if (error == 0 && (!is_open || size > 0)) {
        error = gs_problem_set(transfer->problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    if (file >= 0) {
        close(file);
    }
    return error;
}

/* A node fetches the files from a database server when it starts. */
static int restore_keys(const char *path, const struct gs_backup_location *to, struct gs_problem *problem) {
    struct transfer transfer = {.problem = problem};
    int error = begin_transfer(&transfer, path, to->data_dir, KEYS);
    gs_shared_open(to->store, GS_SHARED_WRITER, &transfer.shared);
    struct gs_shared *shared = transfer.shared;
    error = error == 0 && shared != NULL && to->has_standbys ? shared->methods->begin(shared, problem) : error;
    error = error != 0 ? error : visit_keys(transfer.from, shared != NULL ? upload : copy_file, &transfer, problem);
    gs_shared_close(shared);
    return error;
}

struct restored_notes {
    const struct gs_restore_options *options;
    struct gs_note_place place;
    struct gs_note_changes changes;
};

static int remove_file(void *context, const char *name) {
    struct restored_notes *notes = context;
    return gs_note_list_put(&notes->changes.files, name, (struct gs_slice){0});
}

/* A sealed store has the notes that its successors inherit, whichever region restores it. */
static int select_row(void *context, const struct gs_note_row *row) {
    struct restored_notes *notes = context;
    const struct gs_note_kind *kind = gs_note_kind_of(row->name);
    const bool is_in_place =
        notes->options->ret_has_notes || (notes->options->ret_is_sealed && kind->split == GS_NOTE_INHERITED);
    const bool stays =
        kind->restore == GS_NOTE_ALWAYS_RESTORED || (kind->restore == GS_NOTE_RESTORED_IN_PLACE && is_in_place);
    return stays ? 0 : gs_note_list_put(&notes->changes.rows, row->name, (struct gs_slice){0});
}

static int set_note(struct restored_notes *notes, const char *name, const char *text) {
    return gs_note_changes_add(&notes->changes, &notes->place, name, gs_slice_make(text, strlen(text)));
}

/* With GS_NOTE_MIGRATED, no node imports the files of a data directory. A store that an earlier release has sealed must
 * still import its sealed files. A sealed store equals its original, so it does not count as restored. */
static int restore_notes(const char *path, const struct gs_destination *destination, struct gs_problem *problem) {
    const struct gs_restore_options *options = destination->options;
    struct gs_store *store = destination->store;
    struct transfer transfer = {.problem = problem};
    struct restored_notes notes = {
        .options = options,
        .place = {.store = store, .directory = transfer.to, .has_standbys = destination->to->has_standbys}};
    int error = begin_transfer(&transfer, path, destination->to->data_dir, NOTES);
    if (error == 0 && (options->ret_has_notes || options->ret_is_sealed) && !is_absent(transfer.from)) {
        error = gs_notes_import(store, transfer.from, &(struct gs_note_report){0}, problem);
    }
    error = error != 0 ? error : gs_notes_list(transfer.to, remove_file, &notes, problem);
    error = error != 0 ? error : gs_note_rows_inspect(store, "", select_row, &notes, problem);
    error = error != 0 ? error : set_note(&notes, GS_NOTE_TIMELINE, options->ret_timeline);
    error = error != 0 || options->ret_is_sealed ? error : set_note(&notes, GS_NOTE_MIGRATED, "\1");
    if (error == 0 && !options->has_at && options->become.count == 0 && !options->ret_is_sealed) {
        error = set_note(&notes, GS_NOTE_RESTORED, "1");
    }
    if (error == 0 && (error = gs_note_rows_commit(store, (struct gs_slice){0}, 0, &notes.changes.rows)) != 0) {
        gs_problem_set(problem, error, NULL, "cannot restore the notes: %s", gs_store_reason(store, error));
    }
    if (error == 0 && gs_note_files_write(transfer.to, &notes.changes.files) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot write to %s", transfer.to);
    }
    gs_note_changes_close(&notes.changes);
    return error != 0 || !options->ret_has_notes ? error : visit_notes(transfer.from, copy_note, &transfer, problem);
}

/* The audit log of a data directory may be newer than the backup's, so it is never replaced. */
static int restore_audit(const char *path, const char *data_dir, const char *name, struct gs_problem *problem) {
    struct transfer transfer = {.problem = problem};
    char url[sizeof GS_STORE_DEFAULT_PREFIX + PATH_MAX + NAME_MAX];
    (void)snprintf(url, sizeof url, GS_STORE_DEFAULT_PREFIX "%s/%s", data_dir, name);
    if (!is_absent(gs_store_file(url))) {
        return 0;
    }
    gs_store_remove_files(url); /* SQLite would apply a leftover journal to the copy */
    const int error = begin_transfer(&transfer, path, data_dir, ".");
    return error != 0 ? error : copy_file(&transfer, name);
}

int gs_data_files_restore(const char *path, const struct gs_backup *backup, const struct gs_destination *destination,
                          struct gs_problem *problem) {
    struct gs_restore_options *options = destination->options;
    const char *data_dir = destination->to->data_dir;
    const char *audit = destination->engine->audit_file;
    options->ret_has_notes = !options->has_at && options->become.count == 0 && options->region[0] != '\0' &&
                             strcmp(options->region, backup->region) == 0;
    int error = restore_keys(path, destination->to, problem);
    error = error != 0 ? error : restore_notes(path, destination, problem);
    /* This note keeps `split --become` of another store from using the directory. */
    if (error == 0 && (options->ret_is_sealed ? gs_notes_remove(data_dir, GS_NOTE_SPLIT)
                                              : gs_notes_put(data_dir, GS_NOTE_SPLIT,
                                                             gs_slice_make("restored", strlen("restored")))) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot write to %s", data_dir);
    }
    error = error != 0 || audit == NULL ? error : restore_audit(path, data_dir, audit, problem);
    return error != 0 ? error : gs_file_sync(data_dir, problem);
}
