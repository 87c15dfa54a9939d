/* Restores the backup of an embedded store into a database server, in bounded memory.
 *
 * The checkpoint, the log and the audit log are copied with their positions and numbers, and the history index is
 * rebuilt. The database is marked as unfinished until the data directory is complete too (node/store/conversion.h). */
#ifndef GS_NODE_BACKUP_CONVERT_H
#define GS_NODE_BACKUP_CONVERT_H

#include "node/backup/backup.h"

/* Does the work of gs_backup_restore for the verified `backup` at `path`, which the engine of `to` can convert. */
int gs_backup_convert(const char *path, const struct gs_backup *backup, const struct gs_backup_location *to,
                      struct gs_restore_options *options, struct gs_problem *problem);

#endif
