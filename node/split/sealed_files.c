#include "node/split/sealed_files.h"

#include "node/store/failpoint.h"
#include "node/store/last_backup.h"
#include "node/store/note_migration.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTES "notes/"
#define REQUESTS "notes.requests/"
#define PROVIDER_KEYS "provider-keys.note"

enum { CHUNK_BYTES = 64 * 1024 };
_Static_assert(GS_SPLIT_PART_BYTES_MAX % CHUNK_BYTES == 0, "a part consists of whole chunks");

/* Part 0 has the id and an empty path. The files follow. Each ends with a part that is not full, and may be empty. */
struct transfer {
    const struct gs_split_region *region;
    struct gs_problem *problem;
    uint64_t number;
    struct gs_split_part part;
    bool is_at_end; /* there is no part `number` to read */
};

static int fail(const struct transfer *transfer, const char *verb, const char *name) {
    return gs_problem_set(transfer->problem, GS_EIO, GS_SPLIT_DIRECTORY,
                          "cannot %s %s: %s; correct that and repeat the command", verb, name, strerror(errno));
}

/* These notes describe one process and the addresses of its peers, so they never move to another directory. */
static bool is_process_note(const char *name) {
    return gs_note_kind_of(name)->split == GS_NOTE_NOT_INHERITED;
}

static int add_part(struct transfer *transfer) {
    struct gs_store *store = transfer->region->store;
    int error = transfer->part.bytes.failed;
    error = error != 0 ? error : store->methods->split->add_part(store, transfer->number++, &transfer->part);
    transfer->part.bytes.length = 0;
    GS_FAILPOINT("split.step");
    return gs_split_region_report(transfer->region, error, transfer->problem);
}

static int save_note(void *context, const char *name, struct gs_slice bytes) {
    struct transfer *transfer = context;
    int error = 0;
    if (is_process_note(name)) {
        return 0;
    }
    (void)snprintf(transfer->part.path, sizeof transfer->part.path, NOTES "%s.note", name);
    for (size_t at = 0; error == 0 && at < bytes.length; at += GS_SPLIT_PART_BYTES_MAX) {
        const size_t left = bytes.length - at;
        gs_buffer_append(&transfer->part.bytes, bytes.bytes + at,
                         left < GS_SPLIT_PART_BYTES_MAX ? left : GS_SPLIT_PART_BYTES_MAX);
        error = add_part(transfer);
    }
    return error == 0 && bytes.length % GS_SPLIT_PART_BYTES_MAX == 0 ? add_part(transfer) : error;
}

/* Saves the file whose name is `prefix` followed by `suffix`, if it exists. */
static int save_file(struct transfer *transfer, const char *prefix, const char *suffix) {
    struct gs_split_part *part = &transfer->part;
    char path[PATH_MAX];
    uint8_t chunk[CHUNK_BYTES];
    (void)snprintf(part->path, sizeof part->path, "%s%.*s", prefix, GS_NOTES_NAME_MAX, suffix);
    FILE *file = fopen(gs_split_region_path(transfer->region, part->path, path), "rbe");
    if (file == NULL) {
        return errno == ENOENT ? 0 : fail(transfer, "read", part->path);
    }
    int error = 0;
    for (size_t count = sizeof chunk; error == 0 && count == sizeof chunk;) {
        count = fread(chunk, 1, sizeof chunk, file);
        error = ferror(file) ? fail(transfer, "read", part->path) : 0;
        gs_buffer_append(&part->bytes, chunk, count);
        if (error == 0 && (count < sizeof chunk || part->bytes.length == GS_SPLIT_PART_BYTES_MAX)) {
            error = add_part(transfer);
        }
    }
    (void)fclose(file); /* it was only read */
    return error;
}

static int save_requests(struct transfer *transfer) {
    char path[PATH_MAX];
    DIR *files = opendir(gs_split_region_path(transfer->region, REQUESTS, path));
    if (files == NULL) {
        return errno == ENOENT ? 0 : fail(transfer, "read", REQUESTS);
    }
    int error = 0;
    while (error == 0) {
        errno = 0;
        const struct dirent *entry = readdir(files);
        if (entry == NULL) {
            error = errno != 0 ? fail(transfer, "read", REQUESTS) : 0;
            break;
        }
        error = gs_notes_name_valid(entry->d_name) ? save_file(transfer, REQUESTS, entry->d_name) : 0;
    }
    (void)closedir(files); /* it was only read */
    return error;
}

int gs_sealed_files_save(const struct gs_split_region *region, const struct gs_seal_id *id,
                         struct gs_problem *problem) {
    struct transfer transfer = {.region = region, .problem = problem};
    const char *audit = region->engine->audit_file;
    gs_buffer_append(&transfer.part.bytes, id, sizeof *id);
    int error = add_part(&transfer);
    if (error == 0) {
        error = gs_notes_import(region->store, region->settings.notes_directory, &(struct gs_note_report){0}, problem);
    }
    if (error == 0 && !region->sharing.in_use) {
        error = gs_notes_visit(region->settings.notes_directory, save_note, &transfer, problem);
        error = error != 0 ? error : save_requests(&transfer);
    }
    if (error == 0 && audit != NULL) {
        error = save_file(&transfer, audit, "");
        error = error != 0 ? error : save_file(&transfer, audit, "-wal"); /* left by a node that was killed */
    }
    error = error != 0 ? error : save_file(&transfer, PROVIDER_KEYS, "");
    gs_buffer_close(&transfer.part.bytes);
    return error;
}

static int read_part(struct transfer *transfer) {
    struct gs_store *store = transfer->region->store;
    const int error = store->methods->split->read_part(store, transfer->number++, &transfer->part);
    transfer->is_at_end = error == GS_ENOTFOUND;
    return transfer->is_at_end ? 0 : gs_split_region_report(transfer->region, error, transfer->problem);
}

static int fail_incomplete(struct gs_problem *problem) {
    return gs_problem_set(problem, GS_ECORRUPT, GS_SPLIT_STORE,
                          "the table split_files is incomplete; copy the sealed store again");
}

int gs_sealed_files_read_id(const struct gs_split_region *region, struct gs_seal_id *ret_id,
                            struct gs_problem *problem) {
    struct transfer transfer = {.region = region, .problem = problem};
    int error = read_part(&transfer);
    if (error == 0 && transfer.part.bytes.length != sizeof *ret_id) {
        error = fail_incomplete(problem);
    } else if (error == 0) {
        memcpy(ret_id, transfer.part.bytes.bytes, sizeof *ret_id);
    }
    gs_buffer_close(&transfer.part.bytes);
    return error;
}

static bool has_prefix(const char *path, const char *prefix) {
    return prefix != NULL && strncmp(path, prefix, strlen(prefix)) == 0 && strchr(path + strlen(prefix), '/') == NULL;
}

/* No path leaves the data directory. After a conversion, the audit log is in the database. */
static bool is_wanted(const struct gs_split_region *region, const char *path) {
    return has_prefix(path, NOTES) || has_prefix(path, REQUESTS) || has_prefix(path, region->engine->audit_file) ||
           strcmp(path, PROVIDER_KEYS) == 0;
}

/* Skips bytes that the file already has, so that the original directory needs neither writes nor free space. */
static bool write_changes(int fd, const struct gs_buffer *bytes, off_t offset) {
    uint8_t chunk[CHUNK_BYTES];
    for (size_t at = 0; at < bytes->length;) {
        const size_t length = bytes->length - at < sizeof chunk ? bytes->length - at : sizeof chunk;
        ssize_t count = pread(fd, chunk, length, offset + (off_t)at);
        if (count != (ssize_t)length || memcmp(chunk, bytes->bytes + at, length) != 0) {
            count = pwrite(fd, bytes->bytes + at, length, offset + (off_t)at);
        }
        if (count <= 0) {
            return false;
        }
        at += (size_t)count;
    }
    return true;
}

/* Installs the file that begins with the current part. */
static int install_file(struct transfer *transfer) {
    const struct gs_split_part *part = &transfer->part;
    char path[PATH_MAX];
    const int fd = open(gs_split_region_path(transfer->region, part->path, path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return fail(transfer, "write", part->path);
    }
    off_t length = 0;
    int error = 0;
    for (bool has_more = true; error == 0 && has_more;) {
        GS_FAILPOINT("split.step");
        error = write_changes(fd, &part->bytes, length) ? 0 : fail(transfer, "write", part->path);
        length += (off_t)part->bytes.length;
        has_more = part->bytes.length == GS_SPLIT_PART_BYTES_MAX;
        error = error == 0 && has_more ? read_part(transfer) : error;
        error = transfer->is_at_end ? fail_incomplete(transfer->problem) : error;
    }
    if (error == 0 && (ftruncate(fd, length) != 0 || fsync(fd) != 0)) {
        error = fail(transfer, "write", part->path);
    }
    close(fd);
    return error;
}

static int remove_note(void *context, const char *name) {
    const struct transfer *transfer = context;
    const struct gs_split_region *region = transfer->region;
    const bool stays = is_process_note(name) && region->state.stage != GS_SPLIT_BECOMING;
    return stays || gs_notes_remove(region->settings.notes_directory, name) == 0 ? 0 : fail(transfer, "remove", name);
}

static int remove_row(void *context, const struct gs_note_row *row) {
    const struct transfer *transfer = context;
    const struct gs_split_region *region = transfer->region;
    const struct gs_note_place place = {.store = region->store, .directory = region->settings.notes_directory};
    const int error = is_process_note(row->name) ? gs_note_place_put(&place, row->name, (struct gs_slice){0}) : 0;
    return gs_split_region_report(region, error, transfer->problem);
}

static int remove_file(const struct transfer *transfer, const char *prefix, const char *suffix) {
    char name[GS_SPLIT_PATH_MAX + 1], path[PATH_MAX];
    (void)snprintf(name, sizeof name, "%s%s", prefix, suffix);
    return unlink(gs_split_region_path(transfer->region, name, path)) == 0 || errno == ENOENT
               ? 0
               : fail(transfer, "remove", name);
}

static int prepare_directory(struct transfer *transfer) {
    const struct gs_split_region *region = transfer->region;
    char path[PATH_MAX];
    int error = gs_notes_list(region->settings.notes_directory, remove_note, transfer, transfer->problem);
    if (error == 0 && mkdir(gs_split_region_path(region, REQUESTS, path), 0700) != 0 && errno != EEXIST) {
        error = fail(transfer, "create", REQUESTS);
    }
    if (error == 0 && region->engine->audit_file != NULL) {
        error = remove_file(transfer, region->engine->audit_file, "-wal");
        error = error != 0 ? error : remove_file(transfer, region->engine->audit_file, "-shm");
    }
    return error == 0 && region->state.stage == GS_SPLIT_BECOMING ? remove_file(transfer, GS_NOTE_LAST_BACKUP, ".note")
                                                                  : error;
}

static int sync_folder(const struct transfer *transfer, const char *name) {
    char path[PATH_MAX];
    const int fd = open(gs_split_region_path(transfer->region, name, path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = fd >= 0 && fsync(fd) == 0 ? 0 : fail(transfer, "sync", name);
    if (fd >= 0) {
        close(fd);
    }
    return error;
}

int gs_sealed_files_install(const struct gs_split_region *region, struct gs_problem *problem) {
    struct transfer transfer = {.region = region, .problem = problem, .number = 1};
    int error = prepare_directory(&transfer);
    error = error != 0 ? error : read_part(&transfer);
    while (error == 0 && !transfer.is_at_end) {
        error = is_wanted(region, transfer.part.path) ? install_file(&transfer) : 0;
        error = error != 0 ? error : read_part(&transfer);
    }
    gs_buffer_close(&transfer.part.bytes);
    error = error != 0 ? error : sync_folder(&transfer, NOTES);
    error = error != 0 ? error : sync_folder(&transfer, REQUESTS);
    error = error != 0 ? error : sync_folder(&transfer, ".");
    return error == 0 && region->state.stage == GS_SPLIT_BECOMING
               ? gs_note_rows_inspect(region->store, "", remove_row, &transfer, problem)
               : error;
}
