/* Makes a restore complete or absent. The store has a mark (node/store/restore.h) from the first gs_destination_fill
 * until gs_destination_finish has written everything else. The functions return the errors of gs_backup_restore. */
#ifndef GS_NODE_BACKUP_DESTINATION_H
#define GS_NODE_BACKUP_DESTINATION_H

#include "node/backup/backup.h"
#include "node/store/engine.h"

struct gs_destination {
    const struct gs_backup_location *to; /* borrowed */
    struct gs_restore_options *options;  /* borrowed */
    const struct gs_store_engine *engine;
    const char *location;
    struct gs_store *store; /* owned; NULL unless it is open */
    bool keeps_mark;        /* this restore or an earlier one may have changed the data directory */
};

/* `to` must name an engine that supports backups. */
struct gs_destination gs_destination_make(const struct gs_backup_location *to, struct gs_restore_options *options);
/* Restores, migrates and opens the store of the backup at `path`, whose manifest the caller has verified, or an empty
 * store if `path` is NULL. It replaces an unfinished store, such as that of an earlier call. */
int gs_destination_fill(struct gs_destination *destination, const char *path, struct gs_problem *problem);
/* Restores the rest of the backup at `path`, and removes the mark. The store must be open. */
int gs_destination_finish(struct gs_destination *destination, const char *path, const struct gs_backup *backup,
                          struct gs_problem *problem);
/* Closes the store. If `error` rejects the backup or the options, also removes the store, unless `keeps_mark`. */
void gs_destination_close(struct gs_destination *destination, int error);

#endif
