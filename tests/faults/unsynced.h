/* Records the changes that a power loss can undo: a file's contents until it is synced, and a rename until the
 * directory of the new name is synced. Creating and removing a name count as durable at once.
 *
 * Call a function before the change that it describes. The functions are not thread-safe. */
#ifndef GS_TESTS_FAULTS_UNSYNCED_H
#define GS_TESTS_FAULTS_UNSYNCED_H

#include <stdbool.h>
#include <sys/types.h>

/* The `length` bytes at `offset` are about to be written or truncated. `path` must be absolute. */
void unsynced_add_write(const char *path, off_t offset, size_t length);

/* A file that `to` names is preserved as a link whose path begins with `spare_prefix`. */
void unsynced_add_rename(const char *from, const char *to, const char *spare_prefix);

/* Makes the changes of a file or a directory durable. */
void unsynced_sync(const char *path);

/* Makes all changes durable. */
void unsynced_sync_all(void);

/* Undoes the changes, newest first, of each file and directory for which `is_lost` returns true. */
void unsynced_undo(bool (*is_lost)(const char *path));

#endif
