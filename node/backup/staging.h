/* Makes the store of a staging cluster from a backup.
 *
 * The store is new, and its log has only events of a new origin that recreate the visible state of each aggregate. It
 * therefore cannot have anything else of the backup, such as history, tombstones or the losers of conflicts. Among the
 * internal aggregates, it has only schemas, actions and the settings of subscriptions. */
#ifndef GS_NODE_BACKUP_STAGING_H
#define GS_NODE_BACKUP_STAGING_H

#include "node/backup/backup.h"
#include "node/backup/omission.h"

#include <signal.h>

#define GS_STAGING_REGION "staging"

/* All pointers are borrowed. */
struct gs_staging {
    const char *backup, *scratch; /* as for gs_backup_visit_states */
    struct gs_backup_location to; /* an existing data directory without a store, and the new cluster's name */
    const struct gs_key_pair *keys;
    struct gs_omission *omissions; /* they receive their results */
    uint32_t omission_count;
    const volatile sig_atomic_t *is_interrupted;
    uint64_t ret_aggregates, ret_timers, ret_omitted_timers;
};

/* Returns 0, an error of gs_backup_restore, or GS_EINVAL if an omission matches nothing or cannot be applied. After an
 * error, the caller removes the contents of the data directory. */
int gs_staging_make(struct gs_staging *staging, struct gs_problem *problem);

#endif
