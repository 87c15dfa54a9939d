#include "node/store/notes.h"

#include "node/base/system/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char suffix[] = ".note";
/* A file has this mark, the checksum and the note. */
static const char mark[] = "gs-note1";

enum { MARK_SIZE = sizeof mark - 1, HEAD_SIZE = MARK_SIZE + GS_NOTES_CHECKSUM_SIZE };

void gs_notes_checksum(const char *name, struct gs_slice bytes, uint8_t ret_checksum[GS_NOTES_CHECKSUM_SIZE]) {
    crypto_hash_sha256_state state;
    (void)crypto_hash_sha256_init(&state);
    (void)crypto_hash_sha256_update(&state, (const uint8_t *)name, strlen(name) + 1);
    (void)crypto_hash_sha256_update(&state, bytes.bytes, bytes.length);
    (void)crypto_hash_sha256_final(&state, ret_checksum);
}

bool gs_notes_name_valid(const char *name) {
    size_t length = strlen(name);
    for (size_t i = 0; i < length; i++) {
        bool ok = (name[i] >= 'a' && name[i] <= 'z') || (name[i] >= '0' && name[i] <= '9') || name[i] == '-';
        if (!ok) {
            return false;
        }
    }
    return length >= 1 && length <= GS_NOTES_NAME_MAX;
}

static bool make_path(const char *directory, const char *name, const char *end, char ret_path[PATH_MAX]) {
    int length = snprintf(ret_path, PATH_MAX, "%s/%s%s", directory, name, end);
    return length > 0 && length < PATH_MAX;
}

/* The name of a note's file without its ending; false if the file is none. */
static bool note_name(const char *file, char ret_name[GS_NOTES_NAME_MAX + 1]) {
    size_t length = strlen(file);
    size_t end = sizeof suffix - 1;
    if (length <= end || length - end > GS_NOTES_NAME_MAX || strcmp(file + length - end, suffix) != 0) {
        return false;
    }
    memcpy(ret_name, file, length - end);
    ret_name[length - end] = '\0';
    return gs_notes_name_valid(ret_name);
}

static int read_file(const char *path, struct gs_buffer *out) {
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? GS_ENOTFOUND : GS_EIO;
    }
    int error = 0;
    for (;;) {
        uint8_t chunk[4096];
        ssize_t count = read(fd, chunk, sizeof chunk);
        if (count < 0 && errno == EINTR) {
            continue;
        }
        if (count <= 0) {
            error = count < 0 ? GS_EIO : 0;
            break;
        }
        gs_buffer_append(out, chunk, (size_t)count);
        if (out->length > HEAD_SIZE + GS_NOTES_BYTES_MAX) {
            error = GS_ETOOBIG;
            break;
        }
    }
    close(fd);
    return error;
}

/* A file whose mark is damaged must not pass for one of an earlier release, so half of the mark suffices. */
static bool has_mark(const struct gs_buffer *file) {
    size_t equal = 0;
    for (size_t i = 0; i < MARK_SIZE && i < file->length; i++) {
        equal += file->bytes[i] == (uint8_t)mark[i] ? 1 : 0;
    }
    return equal > MARK_SIZE / 2;
}

static int read_note(const char *directory, const char *name, struct gs_buffer *out, bool *ret_has_checksum) {
    char path[PATH_MAX];
    uint8_t checksum[GS_NOTES_CHECKSUM_SIZE];
    struct gs_buffer file = {0};
    int error =
        gs_notes_name_valid(name) && make_path(directory, name, suffix, path) ? read_file(path, &file) : GS_EINVAL;
    struct gs_slice bytes = gs_slice_make(file.bytes, file.length);
    *ret_has_checksum = has_mark(&file);
    if (error == 0 && *ret_has_checksum && file.length < HEAD_SIZE) {
        error = GS_ECORRUPT;
    } else if (error == 0 && *ret_has_checksum) {
        bytes = gs_slice_make(file.bytes + HEAD_SIZE, file.length - HEAD_SIZE);
        gs_notes_checksum(name, bytes, checksum);
        error = memcmp(checksum, file.bytes + MARK_SIZE, sizeof checksum) == 0 ? 0 : GS_ECORRUPT;
    }
    if (error == 0) {
        gs_buffer_append(out, bytes.bytes, bytes.length);
    }
    gs_buffer_close(&file);
    return error;
}

int gs_notes_read(const char *directory, const char *name, struct gs_buffer *out) {
    return read_note(directory, name, out, &(bool){false});
}

bool gs_notes_lacks_checksum(const char *directory, const char *name) {
    struct gs_buffer bytes = {0};
    bool has_checksum = false;
    const int error = read_note(directory, name, &bytes, &has_checksum);
    gs_buffer_close(&bytes);
    return error == 0 && !has_checksum;
}

int gs_notes_list(const char *directory, int (*visit)(void *context, const char *name), void *context,
                  struct gs_problem *problem) {
    if (mkdir(directory, 0700) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", directory, strerror(errno));
    }
    DIR *files = opendir(directory);
    if (files == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot read %s: %s", directory, strerror(errno));
    }
    int error = 0;
    uint32_t count = 0;
    while (error == 0) {
        char name[GS_NOTES_NAME_MAX + 1];
        errno = 0;
        const struct dirent *entry = readdir(files);
        if (entry == NULL) {
            error = errno == 0
                        ? 0
                        : gs_problem_set(problem, GS_EIO, NULL, "cannot read %s: %s", directory, strerror(errno));
            break;
        }
        if (!note_name(entry->d_name, name)) {
            continue;
        }
        if (++count > GS_NOTES_MAX) {
            error = gs_problem_set(problem, GS_ETOOBIG, NULL, "%s contains more than %d metadata files", directory,
                                   GS_NOTES_MAX);
        } else {
            error = visit(context, name);
        }
    }
    closedir(files);
    return error;
}

int gs_notes_put(const char *directory, const char *name, struct gs_slice bytes) {
    char path[PATH_MAX];
    char next[PATH_MAX];
    if (!gs_notes_name_valid(name) || bytes.length > GS_NOTES_BYTES_MAX || !make_path(directory, name, suffix, path) ||
        !make_path(directory, name, ".next", next)) {
        return GS_EINVAL;
    }
    uint8_t checksum[GS_NOTES_CHECKSUM_SIZE];
    struct gs_buffer file = {0};
    gs_notes_checksum(name, bytes, checksum);
    gs_buffer_append(&file, mark, MARK_SIZE);
    gs_buffer_append(&file, checksum, sizeof checksum);
    gs_buffer_append(&file, bytes.bytes, bytes.length);
    int error = gs_file_write(next, 0600, gs_slice_make(file.bytes, file.length), NULL);
    gs_buffer_close(&file);
    return error != 0 ? error : gs_file_commit(next, path, NULL);
}

int gs_notes_remove(const char *directory, const char *name) {
    char path[PATH_MAX];
    if (!gs_notes_name_valid(name) || !make_path(directory, name, suffix, path)) {
        return GS_EINVAL;
    }
    if (unlink(path) != 0) {
        return errno == ENOENT ? 0 : GS_EIO;
    }
    return gs_file_sync_parent(path, NULL);
}
