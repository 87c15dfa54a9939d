/* Records the node's last assigned sequence number (node/core/identity/numbered.h) in a file on tmpfs. The file
 * survives the process, but not a reboot, and is not part of a copy of the disk. If the log ends at the recorded
 * number, a starting node continues at once, even while peers are unreachable.
 *
 * The file is named after the region's key, and is locked while a node runs. It is valid only for the key, cluster and
 * boot in which it was written. If it is unavailable (no tmpfs, no permission, or locked by another process), the node
 * queries the other regions, as it does on a new machine. */
#ifndef GS_NODE_SERVE_LAST_RUN_H
#define GS_NODE_SERVE_LAST_RUN_H

#include "gossip/statement.h"
#include "node/base/shard.h"
#include "node/core/identity/numbered.h"

struct gs_last_run;

/* The reason that gs_last_run_open reports if another process has locked the file. */
extern const char gs_last_run_in_use[];

/* Opens the file that records the last sequence number assigned by the region with this key. `folder` must be on tmpfs.
 * The file of a split's successor is also named after `cluster`. On failure, returns NULL and sets `ret_reason` to a
 * static text. */
struct gs_last_run *gs_last_run_open(const char *folder, const gs_public_key *key, const gs_cluster *cluster,
                                     struct gs_shard shard, bool is_successor, const char **ret_reason);
/* Derives an id for this machine from /etc/machine-id. Leaves `machine` unchanged if there is no such id. */
void gs_last_run_name_machine(gs_instance *machine);
/* Returns the record of the node's last assigned sequence number, or NULL if there is none. The result is valid until
 * the next call. */
const struct gs_numbered *gs_last_run_read(const struct gs_last_run *last_run);
/* Records the node's last assigned sequence number if it has changed. A failed write erases the record, so that no
 * stale value remains. */
void gs_last_run_write(struct gs_last_run *last_run, const struct gs_numbered *numbered);
/* Empties and closes the file. Later calls read and write nothing. NULL is allowed. */
void gs_last_run_erase(struct gs_last_run *last_run);
/* Frees the handle without removing the file. */
void gs_last_run_free(struct gs_last_run *last_run);

#endif
