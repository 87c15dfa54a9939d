/* Restores and splits (node/model/split.h): rejects a backup from before a split, and recreates a missing successor
 * from the backup of another one. */
#ifndef GS_NODE_BACKUP_SUCCESSOR_H
#define GS_NODE_BACKUP_SUCCESSOR_H

#include "node/backup/backup.h"
#include "node/store/store.h"

/* Returns the value of gs_backup.shard for a store. The reader is in a transaction. */
struct gs_shard gs_backup_read_shard(struct gs_history_reader *reader, const char *cluster_name);

/* Makes the checks that are possible before the restore changes anything. Returns 0, or GS_EINVAL or GS_EBUSY with the
 * remedy in `problem`. */
int gs_backup_check_target(const struct gs_backup *backup, const char *data_dir,
                           const struct gs_restore_options *options, struct gs_problem *problem);

/* Checks the shard of a store that has just been restored, and applies `options->become`. Returns 0, a store error, or
 * GS_EINVAL, and describes an error in `problem`. */
int gs_backup_settle_shard(struct gs_store *store, struct gs_restore_options *options, struct gs_problem *problem);

#endif
