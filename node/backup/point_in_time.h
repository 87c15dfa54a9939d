/* Truncates a log to a point in time (backup.h). A batch is retained unless it, or a batch that it depends on, is later
 * than that time. The result therefore does not depend on the order in which a region received the batches. */
#ifndef GS_NODE_BACKUP_POINT_IN_TIME_H
#define GS_NODE_BACKUP_POINT_IN_TIME_H

#include "node/store/store.h"

/* Permanently removes the log records that are later than `at_ms` or depend on a later one, and counts them in
 * `ret_dropped`. Returns 0, a store error, or GS_EINVAL with a remedy in `problem` if the log cannot be truncated at
 * that time. */
int gs_point_in_time_restore(struct gs_store *store, uint64_t at_ms, uint64_t *ret_dropped, struct gs_problem *problem);

#endif
