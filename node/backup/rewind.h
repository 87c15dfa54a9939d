/* Brings a restored store to a point in time.
 *
 * A complete log is truncated. If retention or a snapshot has replaced the oldest records with a checkpoint, that is
 * impossible, because the checkpoint includes later events. The recovery then loads an older backup, the *base backup*,
 * and appends the newer log up to the target time. If the base backup is itself incomplete and later than that time, it
 * is recovered in the same way first. A node verifies the result like any store at its start.
 *
 * The checkpoints of one store cannot replace a base backup. A newer state of an aggregate replaces an older one, so
 * its oldest state can include later events, and the checkpoint of the core exists only for the newest position. */
#ifndef GS_NODE_BACKUP_REWIND_H
#define GS_NODE_BACKUP_REWIND_H

#include "node/backup/destination.h"

/* `destination` holds the open store of `backup`, which is at `path`. Unless the options name a base backup, the
 * candidates are the region's earlier backups that have the same parent folder and owner. Without a target time, it
 * only removes the temporary files of an interrupted call. Returns GS_EINVAL with the earliest reachable time if no
 * backup fits, or another error of gs_backup_restore. */
int gs_backup_rewind(struct gs_destination *destination, const char *path, const struct gs_backup *backup,
                     struct gs_problem *problem);

#endif
