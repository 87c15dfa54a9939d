#include "node/base/system/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHUNK_BYTES = 128 * 1024, PRIVATE = 0600, PUBLIC = 0644, PERMISSIONS = 0777 };

static int fail(const char *verb, const char *path, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EIO, NULL, "cannot %s %s: %s", verb, path, strerror(errno));
}

/* Some file systems cannot sync a directory, and a user may be allowed to write to one but not to open it. */
static int sync_path(const char *path, bool is_parent, struct gs_problem *problem) {
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_done = (file >= 0 && fsync(file) == 0) || (is_parent && errno == (file >= 0 ? EINVAL : EACCES));
    const int error = is_done ? 0 : fail("sync", path, problem);
    if (file >= 0) {
        close(file);
    }
    return error;
}

int gs_file_sync(const char *path, struct gs_problem *problem) {
    return sync_path(path, false, problem);
}

int gs_file_sync_parent(const char *path, struct gs_problem *problem) {
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    return sync_path(dirname(copy), true, problem);
}

int gs_file_commit(const char *temporary, const char *path, struct gs_problem *problem) {
    int error = gs_file_sync(temporary, problem);
    if (error == 0 && rename(temporary, path) != 0) {
        error = fail("write", path, problem);
    }
    if (error != 0) {
        (void)unlink(temporary);
        return error;
    }
    return gs_file_sync_parent(path, problem);
}

static int write_all(int file, const char *path, struct gs_slice bytes, struct gs_problem *problem) {
    for (size_t at = 0; at < bytes.length;) {
        const ssize_t count = write(file, bytes.bytes + at, bytes.length - at);
        if (count == 0 || (count < 0 && errno != EINTR)) {
            return fail("write", path, problem);
        }
        at += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

static int close_written(int file, const char *path, int error, struct gs_problem *problem) {
    if (file >= 0 && close(file) != 0 && error == 0) {
        error = fail("write", path, problem);
    }
    if (file >= 0 && error != 0) {
        (void)unlink(path);
    }
    return error;
}

int gs_file_write(const char *temporary, mode_t mode, struct gs_slice bytes, struct gs_problem *problem) {
    const int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
    const int error = file >= 0 ? write_all(file, temporary, bytes, problem) : fail("write", temporary, problem);
    return close_written(file, temporary, error, problem);
}

int gs_file_copy(const char *from, const char *temporary, struct gs_problem *problem) {
    uint8_t chunk[CHUNK_BYTES];
    const int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return gs_problem_set(problem, errno == ENOENT ? GS_ENOTFOUND : GS_EIO, NULL, "cannot read %s: %s", from,
                              strerror(errno));
    }
    const int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, PRIVATE);
    int error = file >= 0 ? 0 : fail("write", temporary, problem);
    for (ssize_t count = 1; error == 0 && count > 0;) {
        count = read(source, chunk, sizeof chunk);
        error = count >= 0 ? write_all(file, temporary, gs_slice_make(chunk, (size_t)count), problem)
                           : fail("read", from, problem);
    }
    close(source);
    return close_written(file, temporary, error, problem);
}

int gs_file_replace(const char *path, const void *bytes, size_t length, struct gs_problem *problem) {
    char next[PATH_MAX];
    struct stat old;
    if ((size_t)snprintf(next, sizeof next, "%s.next", path) >= sizeof next) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path is too long: %s", path);
    }
    const int error = gs_file_write(next, PUBLIC, gs_slice_make(bytes, length), problem);
    if (error == 0 && stat(path, &old) == 0) { /* root may replace a file that a node reads */
        (void)!chown(next, old.st_uid, old.st_gid);
        (void)chmod(next, old.st_mode & PERMISSIONS);
    }
    return error != 0 ? error : gs_file_commit(next, path, problem);
}
