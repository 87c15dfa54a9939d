/* Loads the store of a backup into an empty location of the same engine, and removes it again. */
#ifndef GS_NODE_BACKUP_DESTINATION_H
#define GS_NODE_BACKUP_DESTINATION_H

#include "node/backup/backup.h"

struct gs_destination {
    const struct gs_backup_location *to; /* borrowed */
    struct gs_restore_options *options;  /* borrowed */
    struct gs_store *store;              /* owned; NULL unless it is open */
    bool is_loaded;                      /* the location holds a store that gs_destination_load has created */
};

/* Loads, migrates and opens the store of the backup at `path`, whose manifest the caller has verified. It replaces the
 * store of an earlier call. Returns the errors of gs_backup_restore. */
int gs_destination_load(struct gs_destination *destination, const char *path, struct gs_problem *problem);
/* Closes the store. If `error` is not 0, also tries to remove it, unless another process has opened it (GS_EBUSY). */
void gs_destination_close(struct gs_destination *destination, int error);

#endif
