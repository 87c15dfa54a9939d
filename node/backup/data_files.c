#include "node/backup/data_files.h"

#include "node/backup/files.h"
#include "node/backup/timeline.h"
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

static const char keys_folder[] = "notes.requests";

/* A copy must never continue the incarnation of the original. */
static int put_note(void *context, const char *name, struct gs_slice bytes) {
    return gs_note_kind_of(name)->restore == GS_NOTE_NEVER_RESTORED ? 0 : gs_notes_put(context, name, bytes);
}

/* `from` may be NULL or absent. */
static int copy_notes(const char *from, const char *to, struct gs_problem *problem) {
    if (mkdir(to, 0700) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", to, strerror(errno));
    }
    return from != NULL && access(from, F_OK) == 0 ? gs_notes_visit(from, put_note, (void *)to, problem) : 0;
}

static int put_local_note(void *context, const char *name, struct gs_slice bytes) {
    return gs_note_is_stored(name) ? 0 : put_note(context, name, bytes);
}

/* A migrated store has its notes, and the files of the same names in the data directory may be outdated. */
int gs_data_files_copy_notes(const char *url, const char *directory, const char *to, struct gs_problem *problem) {
    struct gs_buffer bytes = {0};
    int error = gs_note_look(url, GS_NOTE_MIGRATED, &bytes, problem);
    const bool is_migrated = error == 0;
    if (error == 0 || error == GS_ENOTFOUND) {
        error = copy_notes(is_migrated ? NULL : directory, to, problem);
    }
    if (error == 0 && is_migrated && access(directory, F_OK) == 0) {
        error = gs_notes_visit(directory, put_local_note, (void *)to, problem);
    }
    bytes.length = 0;
    error = error != 0 ? error : gs_note_look(url, GS_NOTE_TIMELINE, &bytes, problem);
    error = error != 0 ? error : gs_notes_put(to, GS_NOTE_TIMELINE, gs_slice_make(bytes.bytes, bytes.length));
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

int gs_data_files_save_notes(const char *data_dir, struct gs_problem *problem) {
    char notes[PATH_MAX], part[PATH_MAX], saved[PATH_MAX];
    int error = gs_backup_path(data_dir, "notes", notes, problem);
    error = error != 0 ? error : gs_backup_path(data_dir, "notes" GS_BEFORE_RESTORE ".part", part, problem);
    error = error != 0 ? error : gs_backup_path(data_dir, "notes" GS_BEFORE_RESTORE, saved, problem);
    if (error != 0 || access(saved, F_OK) == 0) {
        return error;
    }
    error = copy_notes(notes, part, problem);
    if (error == 0 && rename(part, saved) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot rename %s: %s", part, strerror(errno));
    }
    return error;
}

typedef int (*key_file_fn)(void *context, const char *path, const char *name, struct gs_problem *problem);

/* A complete file is named TIME-NUMBER, in hexadecimal. */
static int visit_key_files(const char *parent, key_file_fn visit, void *context, struct gs_problem *problem) {
    char folder[PATH_MAX], path[PATH_MAX];
    int error = gs_backup_path(parent, keys_folder, folder, problem);
    if (error != 0 || access(folder, F_OK) != 0) {
        return error;
    }
    DIR *files = opendir(folder);
    if (files == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", folder, strerror(errno));
    }
    while (error == 0) {
        errno = 0;
        const struct dirent *entry = readdir(files);
        if (entry == NULL) {
            error = errno != 0 ? gs_problem_set(problem, GS_EIO, NULL, "%s: %s", folder, strerror(errno)) : 0;
            break;
        }
        if (entry->d_name[strspn(entry->d_name, "0123456789abcdef-")] == '\0') {
            error = gs_backup_path(folder, entry->d_name, path, problem);
            error = error != 0 ? error : visit(context, path, entry->d_name, problem);
        }
    }
    closedir(files);
    return error;
}

static int copy_key_file(void *context, const char *path, const char *name, struct gs_problem *problem) {
    const char *folder = context;
    char part[PATH_MAX], to[PATH_MAX];
    int error = gs_backup_path(folder, name, to, problem);
    error = error != 0 ? error : gs_backup_path(folder, "part", part, problem);
    if (error != 0 || access(to, F_OK) == 0) {
        return error;
    }
    (void)mkdir(folder, 0700); /* the copy reports a failure */
    (void)unlink(part);
    error = gs_backup_copy_file(path, part, problem);
    if (error != 0) {
        return access(path, F_OK) != 0 && errno == ENOENT ? 0 : error; /* a running node removes expired files */
    }
    return rename(part, to) == 0 ? gs_backup_sync_folder(folder, problem)
                                 : gs_problem_set(problem, GS_EIO, NULL, "cannot rename %s: %s", part, strerror(errno));
}

int gs_data_files_copy_keys(const char *from, const char *to, struct gs_problem *problem) {
    char folder[PATH_MAX];
    const int error = gs_backup_path(to, keys_folder, folder, problem);
    return error != 0 ? error : visit_key_files(from, copy_key_file, folder, problem);
}

static int upload_key_file(void *context, const char *path, const char *name, struct gs_problem *problem) {
    struct gs_shared *shared = context;
    struct stat status = {0};
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_open = file >= 0 && fstat(file, &status) == 0;
    const size_t size = (size_t)status.st_size;
    void *bytes = is_open && size > 0 ? mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0) : MAP_FAILED;
    int error = 0;
    if (bytes != MAP_FAILED) {
        error = shared->methods->put_file(shared, name, strtoull(name, NULL, 16), gs_slice_make(bytes, size), problem);
        (void)munmap(bytes, size);
    } else if (!is_open || size > 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    if (file >= 0) {
        close(file);
    }
    return error;
}

static int remove_note(void *context, const char *name, struct gs_slice bytes) {
    (void)bytes;
    return gs_notes_remove(context, name);
}

int gs_data_files_restore(const char *path, const char *data_dir, const struct gs_backup *backup,
                          struct gs_restore_options *back, struct gs_problem *problem) {
    char from[PATH_MAX], notes[PATH_MAX];
    bool same = !back->has_at && back->become.count == 0 && back->region[0] != '\0' &&
                strcmp(back->region, backup->region) == 0;
    int error = gs_backup_path(path, "notes", from, problem);
    error = error != 0 ? error : gs_backup_path(data_dir, "notes", notes, problem);
    error = error != 0 ? error : gs_data_files_copy_keys(path, data_dir, problem);
    back->ret_has_notes = same;
    error = error != 0 ? error : gs_notes_visit(notes, remove_note, notes, problem);
    if (error == 0) {
        (void)gs_notes_remove(data_dir, GS_NOTE_SPLIT); /* it vouched for the notes that were removed */
    }
    if (error == 0 && same) {
        error = copy_notes(from, notes, problem);
    }
    if (error == 0 && !back->has_at && back->become.count == 0 &&
        gs_notes_put(notes, GS_NOTE_RESTORED, gs_slice_make("1", 1)) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot write to %s", notes);
    }
    if (error == 0 && !back->has_at) {
        (void)snprintf(back->ret_timeline, sizeof back->ret_timeline, "%s", backup->timeline);
    }
    return error == 0 && back->ret_timeline[0] != '\0'
               ? gs_timeline_write(&(struct gs_note_place){.directory = notes}, back->ret_timeline, problem)
               : error;
}

struct sharing {
    struct gs_note_place place;
    bool is_in_place;
};

static int drop_row(void *context, const struct gs_note_row *row) {
    const struct sharing *sharing = context;
    const bool stays = gs_note_kind_of(row->name)->restore == GS_NOTE_RESTORED_IN_PLACE && sharing->is_in_place;
    struct gs_note_list rows = {0};
    int error = stays ? 0 : gs_note_list_put(&rows, row->name, (struct gs_slice){0});
    error = error != 0 ? error : gs_note_rows_commit(sharing->place.store, (struct gs_slice){0}, 0, &rows);
    gs_note_list_close(&rows);
    return error;
}

int gs_data_files_share(struct gs_store *store, const struct gs_backup_location *to,
                        const struct gs_restore_options *options, struct gs_problem *problem) {
    char notes[PATH_MAX];
    struct sharing sharing = {.place = {.store = store, .directory = notes}, .is_in_place = options->ret_has_notes};
    struct gs_shared *shared = NULL;
    int error = gs_backup_path(to->data_dir, "notes", notes, problem);
    error = error != 0 ? error : gs_note_rows_inspect(store, "", drop_row, &sharing, problem);
    error = error != 0 ? error : gs_notes_import(store, notes, &(struct gs_note_report){0}, problem);
    error = error != 0 ? error : gs_note_place_put(&sharing.place, GS_NOTE_MIGRATED, gs_slice_make("\1", 1));
    error = error != 0 ? error : gs_shared_open(to->store, GS_SHARED_WRITER, &shared);
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot restore the notes: %s", gs_store_reason(store, error));
    }
    error = shared != NULL && to->has_standbys ? shared->methods->begin(shared, problem) : 0;
    error = error != 0 || shared == NULL ? error : visit_key_files(to->data_dir, upload_key_file, shared, problem);
    gs_shared_close(shared);
    return error;
}

static int save_note(void *context, const char *name, struct gs_slice bytes) {
    struct gs_buffer *notes = context;
    gs_write_bin(notes, name, strlen(name) + 1);
    gs_write_bin(notes, bytes.bytes, bytes.length);
    return notes->failed;
}

int gs_data_files_begin(const char *data_dir, struct gs_data_files_undo *undo, struct gs_problem *problem) {
    char path[PATH_MAX];
    int error = gs_backup_path(data_dir, keys_folder, path, problem);
    undo->had_keys = error != 0 || access(path, F_OK) == 0;
    error = error != 0 ? error : gs_backup_path(data_dir, "notes", path, problem);
    error = error != 0 ? error : gs_notes_visit(path, save_note, &undo->notes, problem);
    (void)gs_notes_read(data_dir, GS_NOTE_SPLIT, &undo->split); /* it may be absent */
    undo->data_dir = error == 0 ? data_dir : NULL;
    return error;
}

static void revert(const struct gs_data_files_undo *undo) {
    char path[PATH_MAX];
    struct gs_reader reader;
    if (!undo->had_keys && gs_backup_path(undo->data_dir, keys_folder, path, NULL) == 0) {
        gs_backup_remove_folder(path);
    }
    int error = gs_backup_path(undo->data_dir, "notes", path, NULL);
    error = error != 0 ? error : gs_notes_visit(path, remove_note, path, &(struct gs_problem){0});
    gs_reader_init(&reader, undo->notes.bytes, undo->notes.length);
    while (error == 0 && reader.at != reader.end) {
        const char *name = (const char *)gs_read_bin(&reader, SIZE_MAX).bytes;
        const struct gs_slice bytes = gs_read_bin(&reader, SIZE_MAX);
        error = reader.error != 0 ? reader.error : gs_notes_put(path, name, bytes);
    }
    if (error == 0 && undo->split.length > 0) {
        (void)gs_notes_put(undo->data_dir, GS_NOTE_SPLIT, gs_slice_make(undo->split.bytes, undo->split.length));
    }
}

void gs_data_files_end(struct gs_data_files_undo *undo, bool reverts) {
    if (reverts && undo->data_dir != NULL) {
        revert(undo);
    }
    gs_buffer_close(&undo->notes);
    gs_buffer_close(&undo->split);
}
