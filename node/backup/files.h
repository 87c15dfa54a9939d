/* File operations of backups and restores. Functions that can fail fill in `problem`, which may be NULL. */
#ifndef GS_NODE_BACKUP_FILES_H
#define GS_NODE_BACKUP_FILES_H

#include <globalstate/error.h>

#include <limits.h>

/* GS_EINVAL if the path is too long. */
int gs_backup_path(const char *folder, const char *name, char ret_path[PATH_MAX], struct gs_problem *problem);
/* Removes a folder with at most one level of subfolders, as a backup has. */
void gs_backup_remove_folder(const char *path);
/* Creates a folder durably, unless it exists. GS_EIO. */
int gs_backup_make_folder(const char *path, struct gs_problem *problem);

#endif
