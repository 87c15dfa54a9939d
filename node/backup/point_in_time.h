/* Truncates a log to a point in time (backup.h). A batch is retained unless it, or a batch that it depends on, is later
 * than that time. The result therefore does not depend on the order in which a region received the batches. */
#ifndef GS_NODE_BACKUP_POINT_IN_TIME_H
#define GS_NODE_BACKUP_POINT_IN_TIME_H

#include "node/store/store.h"

/* Permanently removes the log records that are later than `at_ms` or depend on a later one, and counts them in
 * `ret_dropped`. Returns 0, a store error, or GS_EINVAL with a remedy in `problem` if a split forbids that time.
 * Returns GS_EGONE, without a change or a `problem`, if the store has later events and its log is incomplete. */
int gs_point_in_time_restore(struct gs_store *store, uint64_t at_ms, uint64_t *ret_dropped, struct gs_problem *problem);

/* True if the batch follows its origin's event in `heads`, and these include all its dependencies. */
bool gs_point_in_time_continues(const struct gs_vector *heads, const struct gs_batch_head *head);

struct gs_log_extent {
    struct gs_vector heads; /* the last event of each origin; owned */
    uint64_t last_ms;       /* the time of the latest event */
};
/* `end` is the last event of the record. Both are borrowed. A nonzero result ends the scan, which returns it. */
typedef int (*gs_scanned_record_fn)(void *context, struct gs_slice record, const struct gs_head *end);
/* Reads the log, and passes each record to the optional `visit`. The caller zeroes `extent`, and closes its heads also
 * after an error. */
int gs_point_in_time_scan(struct gs_store *store, gs_scanned_record_fn visit, void *context,
                          struct gs_log_extent *extent);

#endif
