/* Restores the backup of an embedded store into a database server, in bounded memory.
 *
 * The checkpoint, the log and the audit log are copied with their positions and numbers, and the history index is
 * rebuilt. A store that the data directory still has remains intact, and so do its notes. */
#ifndef GS_NODE_BACKUP_CONVERT_H
#define GS_NODE_BACKUP_CONVERT_H

#include "node/backup/destination.h"

/* Does the work of gs_backup_restore for the verified `backup` at `path`, which the destination's engine can convert.
 */
int gs_backup_convert(const char *path, const struct gs_backup *backup, struct gs_destination *destination,
                      struct gs_problem *problem);

#endif
