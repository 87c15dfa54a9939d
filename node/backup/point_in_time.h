/* Truncates a log to a point in time (backup.h). It retains the batches that are not later and depend on no later
 * batch, so the result does not depend on the order in which a region received them. */
#ifndef GS_NODE_BACKUP_POINT_IN_TIME_H
#define GS_NODE_BACKUP_POINT_IN_TIME_H

#include "node/store/store.h"

/* Permanently removes the later records, and counts them in `ret_dropped`. Returns a store error, or GS_EINVAL with a
 * remedy in `problem` if the log cannot be truncated there. */
int gs_point_in_time_restore(struct gs_store *store, uint64_t at_ms, uint64_t *ret_dropped, struct gs_problem *problem);

#endif
