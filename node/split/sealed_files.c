#include "node/split/sealed_files.h"

#include "node/base/assertion.h"
#include "node/base/system/file.h"
#include "node/core/recover.h"
#include "node/store/failpoint.h"
#include "node/store/note_migration.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTES "notes/"
#define REQUESTS "notes.requests/"
#define SUFFIX ".note"
#define CHECKSUM "checksum"

enum { CHUNK_BYTES = 64 * 1024, NAME_SIZE = GS_NOTES_NAME_MAX + 1 };
_Static_assert(GS_SPLIT_PART_BYTES_MAX % CHUNK_BYTES == 0, "a part consists of whole chunks");

/* Part 0 has the id, and the files follow. Each ends with a part that is not full, and may be empty. A note is sealed
 * without its own checksum. The last part, CHECKSUM, has the hash of all others. Releases up to 0.6 did not write it,
 * and left the path of part 0 empty. */
struct transfer {
    crypto_generichash_state hash; /* of the parts before `number` */
    const struct gs_split_region *region;
    struct gs_problem *problem;
    uint64_t number;
    struct gs_split_part part;
    bool has_checksum, is_at_end;
    const char *directory;          /* whose notes are being listed */
    struct gs_note_changes changes; /* that an installation has collected */
};

static void begin(struct transfer *transfer, const struct gs_split_region *region, struct gs_problem *problem) {
    *transfer = (struct transfer){.region = region, .problem = problem};
    (void)crypto_generichash_init(&transfer->hash, NULL, 0, crypto_generichash_BYTES);
}

/* Returns `error`. */
static int end(struct transfer *transfer, int error) {
    gs_buffer_close(&transfer->part.bytes);
    gs_note_changes_close(&transfer->changes);
    return error;
}

static void hash_part(struct transfer *transfer) {
    const struct gs_split_part *part = &transfer->part;
    (void)crypto_generichash_update(&transfer->hash, (const uint8_t *)part->path, strlen(part->path) + 1);
    (void)crypto_generichash_update(&transfer->hash, part->bytes.bytes, part->bytes.length);
}

static int fail(const struct transfer *transfer, const char *verb, const char *name) {
    return gs_problem_set(transfer->problem, GS_EIO, GS_SPLIT_DIRECTORY,
                          "cannot %s %s: %s; correct that and repeat the command", verb, name, strerror(errno));
}

static int report(const struct transfer *transfer, int error) {
    return gs_split_region_report(transfer->region, error, transfer->problem);
}

static bool is_inherited(const char *name) {
    return gs_note_kind_of(name)->split == GS_NOTE_INHERITED;
}

static bool is_in_data_directory(const char *name) {
    return gs_note_kind_of(name)->location == GS_NOTE_IN_DATA_DIRECTORY;
}

/* Visits the names of the notes in the folder `notes`, and then of those in the data directory. */
static int list_notes(struct transfer *transfer, int (*visit)(void *context, const char *name)) {
    transfer->directory = transfer->region->settings.notes_directory;
    const int error = gs_notes_list(transfer->directory, visit, transfer, transfer->problem);
    transfer->directory = transfer->region->settings.data_dir;
    return error != 0 ? error : gs_notes_list(transfer->directory, visit, transfer, transfer->problem);
}

static bool is_misplaced(const struct transfer *transfer, const char *name) {
    return is_in_data_directory(name) != (transfer->directory == transfer->region->settings.data_dir);
}

static int add_part(struct transfer *transfer) {
    struct gs_store *store = transfer->region->store;
    hash_part(transfer);
    int error = store->methods->split->add_part(store, transfer->number++, &transfer->part);
    transfer->part.bytes.length = 0;
    GS_FAILPOINT("split.step");
    return report(transfer, error);
}

static int save_bytes(struct transfer *transfer, const char *path, struct gs_slice bytes) {
    int error = 0;
    (void)snprintf(transfer->part.path, sizeof transfer->part.path, "%s", path);
    for (size_t at = 0; error == 0 && at < bytes.length; at += GS_SPLIT_PART_BYTES_MAX) {
        const size_t left = bytes.length - at;
        gs_buffer_append(&transfer->part.bytes, bytes.bytes + at,
                         left < GS_SPLIT_PART_BYTES_MAX ? left : GS_SPLIT_PART_BYTES_MAX);
        error = add_part(transfer);
    }
    return error == 0 && bytes.length % GS_SPLIT_PART_BYTES_MAX == 0 ? add_part(transfer) : error;
}

/* `error` is the result of reading the note into `bytes`, which are then closed. */
static int save_note(struct transfer *transfer, const char *folder, const char *name, struct gs_buffer *bytes,
                     int error) {
    char path[GS_SPLIT_PATH_MAX + 1];
    (void)snprintf(path, sizeof path, "%s%s" SUFFIX, folder, name);
    if (error == 0) {
        error = save_bytes(transfer, path, gs_slice_make(bytes->bytes, bytes->length));
    } else if (error == GS_ECORRUPT && gs_note_kind_of(name)->damage == GS_NOTE_DISPOSABLE) {
        error = 0;
    } else {
        gs_problem_set(transfer->problem, error, NULL,
                       "cannot read the note %s: %s; see docs/operations/runbook.md, \"Metadata is damaged\"", name,
                       gs_error_message(error));
    }
    gs_buffer_close(bytes);
    return error;
}

static int save_note_file(void *context, const char *name) {
    struct transfer *transfer = context;
    struct gs_buffer bytes = {0};
    if (!is_inherited(name) || is_misplaced(transfer, name) ||
        (gs_note_is_stored(name) && transfer->region->is_migrated)) {
        return 0;
    }
    const int error = gs_notes_read(transfer->directory, name, &bytes);
    return save_note(transfer, is_in_data_directory(name) ? "" : NOTES, name, &bytes, error);
}

static int save_row(void *context, const struct gs_note_row *row) {
    struct transfer *transfer = context;
    struct gs_buffer bytes = {0};
    if (!is_inherited(row->name)) {
        return 0;
    }
    /* After a wrong first read, a second one may succeed. */
    const int error = gs_note_rows_read(transfer->region->store, row->name, &bytes, NULL);
    return save_note(transfer, NOTES, row->name, &bytes, error);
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

/* A complete idempotency file is named TIME-NUMBER, in hexadecimal. */
static bool is_key_file(const char *name) {
    return name[strspn(name, "0123456789abcdef-")] == '\0';
}

/* Saves the idempotency files that the database lacks. */
static int save_requests(struct transfer *transfer) {
    struct gs_shared *shared = transfer->region->shared;
    struct gs_buffer names = {0};
    char path[PATH_MAX];
    DIR *files = opendir(gs_split_region_path(transfer->region, REQUESTS, path));
    if (files == NULL) {
        return errno == ENOENT ? 0 : fail(transfer, "read", REQUESTS);
    }
    int error = shared != NULL ? shared->methods->list_files(shared, &names, transfer->problem) : 0;
    while (error == 0) {
        errno = 0;
        const struct dirent *entry = readdir(files);
        if (entry == NULL) {
            error = errno != 0 ? fail(transfer, "read", REQUESTS) : 0;
            break;
        }
        const char *name = entry->d_name;
        if (is_key_file(name) && !gs_shared_lists(&names, name)) {
            error = save_file(transfer, REQUESTS, name);
        }
    }
    gs_buffer_close(&names);
    (void)closedir(files); /* it was only read */
    return error;
}

/* The rows are sealed too, because a restore changes them. They follow the files, which they therefore replace. */
int gs_sealed_files_save(const struct gs_split_region *region, const struct gs_seal_id *id,
                         struct gs_problem *problem) {
    struct transfer transfer;
    const char *audit = region->engine->audit_file;
    uint8_t checksum[crypto_generichash_BYTES];
    begin(&transfer, region, problem);
    int error = save_bytes(&transfer, "id", gs_slice_make(id, sizeof *id));
    error = error != 0 ? error : list_notes(&transfer, save_note_file);
    error = error != 0 ? error : gs_note_rows_inspect(region->store, "", save_row, &transfer, problem);
    error = error != 0 ? error : save_requests(&transfer);
    if (error == 0 && audit != NULL) {
        error = save_file(&transfer, audit, "");
        error = error != 0 ? error : save_file(&transfer, audit, "-wal"); /* left by a node that was killed */
    }
    crypto_generichash_state hash = transfer.hash;
    (void)crypto_generichash_final(&hash, checksum, sizeof checksum);
    error = error != 0 ? error : save_bytes(&transfer, CHECKSUM, gs_slice_make(checksum, sizeof checksum));
    return end(&transfer, error);
}

static int reject_damage(const struct transfer *transfer) {
    return gs_problem_set(transfer->problem, GS_ECORRUPT, GS_SPLIT_STORE,
                          "the table split_files is incomplete or damaged; repeat globalstate split --seal on the "
                          "original store, and copy it again");
}

static int read_part(struct transfer *transfer) {
    struct gs_store *store = transfer->region->store;
    const struct gs_split_part *part = &transfer->part;
    uint8_t checksum[crypto_generichash_BYTES];
    const int error = store->methods->split->read_part(store, transfer->number++, &transfer->part);
    transfer->is_at_end = error == GS_ENOTFOUND || (error == 0 && strcmp(part->path, CHECKSUM) == 0);
    if (!transfer->is_at_end) {
        hash_part(transfer);
        return report(transfer, error);
    }
    (void)crypto_generichash_final(&transfer->hash, checksum, sizeof checksum);
    const bool is_intact =
        error == 0 ? part->bytes.length == sizeof checksum && memcmp(part->bytes.bytes, checksum, sizeof checksum) == 0
                   : !transfer->has_checksum;
    return is_intact ? 0 : reject_damage(transfer);
}

static int read_id(struct transfer *transfer) {
    const int error = read_part(transfer);
    transfer->has_checksum = transfer->part.path[0] != '\0';
    return error == 0 && transfer->part.bytes.length != sizeof(struct gs_seal_id) ? reject_damage(transfer) : error;
}

int gs_sealed_files_read_id(const struct gs_split_region *region, struct gs_seal_id *ret_id,
                            struct gs_problem *problem) {
    struct transfer transfer;
    begin(&transfer, region, problem);
    const int error = read_id(&transfer);
    if (error == 0) {
        memcpy(ret_id, transfer.part.bytes.bytes, sizeof *ret_id);
    }
    return end(&transfer, error);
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

/* Reads the file that begins with the current part. Writes it to `fd` unless that is negative, and appends it to `out`
 * unless that is NULL. */
static int read_file(struct transfer *transfer, int fd, struct gs_buffer *out) {
    const struct gs_split_part *part = &transfer->part;
    off_t length = 0;
    int error = 0;
    for (bool has_more = true; error == 0 && has_more;) {
        if (out != NULL) {
            gs_buffer_append(out, part->bytes.bytes, part->bytes.length);
        } else if (fd >= 0 && !write_changes(fd, &part->bytes, length)) {
            error = fail(transfer, "write", part->path);
        }
        length += (off_t)part->bytes.length;
        has_more = part->bytes.length == GS_SPLIT_PART_BYTES_MAX;
        error = error == 0 && has_more ? read_part(transfer) : error;
        error = transfer->is_at_end ? reject_damage(transfer) : error;
    }
    const bool is_lost = error == 0 && fd >= 0 && (ftruncate(fd, length) != 0 || fsync(fd) != 0);
    return is_lost ? fail(transfer, "write", part->path) : error;
}

static int skip_file(struct transfer *transfer) {
    return read_file(transfer, -1, NULL);
}

/* Calls `visit` with the first part of each file. */
static int visit_files(struct transfer *transfer, int (*visit)(struct transfer *transfer)) {
    int error = read_id(transfer);
    error = error != 0 ? error : read_part(transfer);
    while (error == 0 && !transfer->is_at_end) {
        error = visit(transfer);
        error = error != 0 ? error : read_part(transfer);
    }
    return error;
}

int gs_sealed_files_verify(const struct gs_split_region *region, struct gs_problem *problem) {
    struct transfer transfer;
    begin(&transfer, region, problem);
    return end(&transfer, visit_files(&transfer, skip_file));
}

static bool has_prefix(const char *path, const char *prefix) {
    return prefix != NULL && strncmp(path, prefix, strlen(prefix)) == 0 && strchr(path + strlen(prefix), '/') == NULL;
}

static int install_note(struct transfer *transfer, const char *path, struct gs_slice bytes) {
    const struct gs_split_region *region = transfer->region;
    const struct gs_note_place place = {.has_standbys = region->sharing.in_use};
    const bool is_in_folder = has_prefix(path, NOTES);
    const char *file = is_in_folder ? path + strlen(NOTES) : path;
    char name[NAME_SIZE];
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(file, "."), file);
    if (!is_inherited(name)) {
        return 0;
    }
    if (is_in_folder) { /* With standbys, a note of the data directory may also be a row. */
        return report(transfer, is_in_data_directory(name)
                                    ? gs_note_list_put(&transfer->changes.rows, name, bytes)
                                    : gs_note_changes_add(&transfer->changes, &place, name, bytes));
    }
    return region->state.stage == GS_SPLIT_READY || gs_notes_put(region->settings.data_dir, name, bytes) == 0
               ? 0
               : fail(transfer, "write", path);
}

/* No path leaves the data directory. After a conversion, the audit log is in the database. */
static int install_file(struct transfer *transfer) {
    const struct gs_split_region *region = transfer->region;
    const char *name = transfer->part.path;
    const bool is_note = strstr(name, SUFFIX) != NULL;
    const bool has_keys = has_prefix(name, REQUESTS) && is_key_file(name + strlen(REQUESTS));
    char path[PATH_MAX];
    GS_FAILPOINT("split.step");
    if (is_note || (has_keys && region->shared != NULL)) {
        struct gs_buffer whole = {0};
        int error = read_file(transfer, -1, &whole);
        const struct gs_slice bytes = gs_slice_make(whole.bytes, whole.length);
        if (error == 0 && is_note) {
            error = install_note(transfer, name, bytes);
        } else if (error == 0) {
            name += strlen(REQUESTS);
            error = region->shared->methods->put_file(region->shared, name, strtoull(name, NULL, 16), bytes,
                                                      transfer->problem);
        }
        gs_buffer_close(&whole);
        return error;
    }
    if (region->state.stage == GS_SPLIT_READY || !(has_keys || has_prefix(name, region->engine->audit_file))) {
        return skip_file(transfer);
    }
    const int fd = open(gs_split_region_path(region, name, path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return fail(transfer, "write", name);
    }
    const int error = read_file(transfer, fd, NULL);
    close(fd);
    return error;
}

static bool is_replaced(const struct transfer *transfer, const char *name) {
    return is_inherited(name) || transfer->region->state.stage != GS_SPLIT_SEALED;
}

static int drop_row(void *context, const struct gs_note_row *row) {
    struct transfer *transfer = context;
    return is_replaced(transfer, row->name)
               ? report(transfer, gs_note_list_put(&transfer->changes.rows, row->name, (struct gs_slice){0}))
               : 0;
}

static int drop_note_file(void *context, const char *name) {
    struct transfer *transfer = context;
    if (!is_replaced(transfer, name) || is_misplaced(transfer, name) || strcmp(name, GS_NOTE_SPLIT) == 0) {
        return 0;
    }
    if (!is_in_data_directory(name)) {
        return report(transfer, gs_note_list_put(&transfer->changes.files, name, (struct gs_slice){0}));
    }
    return is_inherited(name) || gs_notes_remove(transfer->directory, name) == 0 ? 0 : fail(transfer, "remove", name);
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
    int error = list_notes(transfer, drop_note_file);
    if (error == 0 && mkdir(gs_split_region_path(region, REQUESTS, path), 0700) != 0 && errno != EEXIST) {
        error = fail(transfer, "create", REQUESTS);
    }
    if (error == 0 && region->engine->audit_file != NULL) {
        error = remove_file(transfer, region->engine->audit_file, "-wal");
        error = error != 0 ? error : remove_file(transfer, region->engine->audit_file, "-shm");
    }
    return error;
}

static int complete_directory(struct transfer *transfer) {
    static const char *const folders[] = {NOTES, REQUESTS, "."};
    char path[PATH_MAX];
    int error = gs_note_files_write(transfer->region->settings.notes_directory, &transfer->changes.files);
    error = error != 0 ? fail(transfer, "write", NOTES) : 0;
    for (size_t i = 0; error == 0 && i < sizeof folders / sizeof folders[0]; i++) {
        error = gs_file_sync(gs_split_region_path(transfer->region, folders[i], path), transfer->problem);
    }
    /* The step may have created the data directory, unless the parent belongs to another user. */
    return error == 0 && access(gs_split_region_path(transfer->region, "..", path), R_OK | W_OK) == 0
               ? gs_file_sync(path, transfer->problem)
               : error;
}

/* This code exists only for old data: it reads the unsealed note files of releases up to 0.6, and runs when the
 * files of a sealed store are installed. If this release has run the node in the directory and found none, the store
 * still awaits them from another one. */
static int import_files(const struct gs_split_region *region, bool *ret_awaits_files, struct gs_problem *problem) {
    const char *folder = region->settings.notes_directory;
    struct gs_note_report found = {0};
    struct gs_buffer self = {0};
    const int error = gs_notes_import(region->store, folder, &found, problem);
    *ret_awaits_files = found.lacks_files && gs_notes_read(folder, GS_NOTE_SELF, &self) == 0;
    gs_buffer_close(&self);
    return error;
}

int gs_sealed_files_install(const struct gs_split_region *region, struct gs_problem *problem) {
    const bool has_directory = region->state.stage != GS_SPLIT_READY;
    struct transfer transfer;
    struct gs_note_list *rows = &transfer.changes.rows;
    bool awaits_files = false;
    GS_ASSERT(region->state.stage != GS_SPLIT_NONE);
    begin(&transfer, region, problem);
    int error = region->state.stage == GS_SPLIT_SEALED ? import_files(region, &awaits_files, problem) : 0;
    error = error != 0 ? error : gs_note_rows_inspect(region->store, "", drop_row, &transfer, problem);
    error = error == 0 && has_directory ? prepare_directory(&transfer) : error;
    error = error != 0 ? error : visit_files(&transfer, install_file);
    if (error == 0 && !awaits_files) {
        error = report(&transfer, gs_note_list_put(rows, GS_NOTE_MIGRATED, gs_slice_make("\1", 1)));
    }
    error = error != 0 ? error : report(&transfer, gs_note_rows_commit(region->store, (struct gs_slice){0}, 0, rows));
    GS_FAILPOINT("split.step");
    return end(&transfer, error == 0 && has_directory ? complete_directory(&transfer) : error);
}
