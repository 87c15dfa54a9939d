#include "node/backup/files.h"

#include "node/base/system/file.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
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

int gs_backup_make_folder(const char *path, struct gs_problem *problem) {
    if (mkdir(path, S_IRWXU) != 0 && errno != EEXIST) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot create %s: %s", path, strerror(errno));
    }
    return gs_file_sync_parent(path, problem);
}
