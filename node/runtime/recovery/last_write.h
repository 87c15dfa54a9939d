/* Records the node's last stored batch (gs_last_write in node/core/identity/numbered.h) in the file `last-write` of the
 * data directory. The file survives a reboot, and thereby shows that a store was restored in the meantime.
 *
 * A batch is recorded after its commit and before its acknowledgment, so the file is never ahead of an intact log.
 * Batches are not synced, so the file can lag behind after a power loss. No failure of the file affects the node. */
#ifndef GS_NODE_RUNTIME_RECOVERY_LAST_WRITE_H
#define GS_NODE_RUNTIME_RECOVERY_LAST_WRITE_H

#include "node/core/identity/numbered.h"

struct gs_last_write_file;

/* Opens the file, and begins it anew if it is missing, damaged, or from another key or cluster. Blocks. The other
 * functions accept NULL. */
struct gs_last_write_file *gs_last_write_open(const char *data_directory, const gs_public_key *key,
                                              const gs_cluster *cluster);
void gs_last_write_free(struct gs_last_write_file *file);

/* Returns the record. Call it only while no commit is in progress. */
struct gs_last_write gs_last_write_read(const struct gs_last_write_file *file);
/* Makes the record survive a power loss, as gs_last_write_free also does. Blocks. */
void gs_last_write_sync(const struct gs_last_write_file *file);
/* Returns only the id of the directory, at any time. */
uint64_t gs_last_write_directory(const struct gs_last_write_file *file);
/* Call it before the store's thread gets a commit, and after the previous one has completed. The commit ends with the
 * batch `numbered->sealed`. NULL means that the node has no batch to record yet. */
void gs_last_write_expect(struct gs_last_write_file *file, const struct gs_numbered *numbered);
/* On the store's thread, once that commit has succeeded: records its batch. Blocks. */
void gs_last_write_confirm(struct gs_last_write_file *file);

#endif
