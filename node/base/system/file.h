/* Replaces files atomically and durably. After a crash or a power loss, a path has its old contents or its new ones,
 * and it has the new ones if the call returned 0.
 *
 * The functions block. They return 0 or GS_EIO, and fill in `problem`, which may be NULL. */
#ifndef GS_NODE_BASE_SYSTEM_FILE_H
#define GS_NODE_BASE_SYSTEM_FILE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <sys/types.h>

/* Syncs the file or directory `temporary`, renames it to `path`, and syncs their common directory. After an error, a
 * temporary file is gone, and `path` may have either contents. */
int gs_file_commit(const char *temporary, const char *path, struct gs_problem *problem);

/* These two prepare a temporary file for gs_file_commit. They overwrite it, and remove it after an error. */
int gs_file_write(const char *temporary, mode_t mode, struct gs_slice bytes, struct gs_problem *problem);
/* Only the owner may read the copy. Returns GS_ENOTFOUND if `from` does not exist. */
int gs_file_copy(const char *from, const char *temporary, struct gs_problem *problem);

/* Writes PATH.next and commits it, with the owner and the permissions of the old file. Returns GS_EINVAL if the path
 * is too long. */
int gs_file_replace(const char *path, const void *bytes, size_t length, struct gs_problem *problem);

/* Makes the contents of a file, or the names in a directory, durable. */
int gs_file_sync(const char *path, struct gs_problem *problem);
/* Makes the creation or removal of `path` durable. */
int gs_file_sync_parent(const char *path, struct gs_problem *problem);

#endif
