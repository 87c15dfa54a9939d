#include "node/backup/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int gs_backup_path(const char *folder, const char *name, char ret_path[PATH_MAX], struct gs_problem *problem) {
    int length = snprintf(ret_path, PATH_MAX, "%s/%s", folder, name);
    return length > 0 && length < PATH_MAX
               ? 0
               : gs_problem_set(problem, GS_EINVAL, NULL, "%s: the path is too long", folder);
}

void gs_backup_remove_folder(const char *path) {
    DIR *files = opendir(path);
    struct dirent *entry;
    while (files != NULL && (entry = readdir(files)) != NULL) {
        char name[PATH_MAX];
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            gs_backup_path(path, entry->d_name, name, NULL) == 0 && unlink(name) != 0) {
            gs_backup_remove_folder(name);
        }
    }
    if (files != NULL) {
        closedir(files);
    }
    (void)rmdir(path);
}

int gs_backup_copy_file(const char *from, const char *to, struct gs_problem *problem) {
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
                  : gs_problem_set(problem, reason == EEXIST ? GS_EBUSY : GS_EIO, NULL, "%s: %s", in >= 0 ? to : from,
                                   strerror(reason));
}

int gs_backup_sync_folder(const char *path, struct gs_problem *problem) {
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = folder >= 0 && fsync(folder) == 0
                          ? 0
                          : gs_problem_set(problem, GS_EIO, NULL, "%s cannot be synced: %s", path, strerror(errno));
    if (folder >= 0) {
        close(folder);
    }
    return error;
}
