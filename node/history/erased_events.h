/* What this region's log still holds of an erased aggregate. */
#ifndef GS_NODE_HISTORY_ERASED_EVENTS_H
#define GS_NODE_HISTORY_ERASED_EVENTS_H

#include "node/history/pool.h"

/* Counts the aggregate's events whose operations are still in the log. It reads each indexed record that has an
 * event of the aggregate, in short read transactions, because a long one would hold up the removal. The caller must not
 * hold a reader of the pool. Errors are those of gs_history_borrow. */
int gs_erased_count_events(struct gs_history_pool *pool, struct gs_slice type, struct gs_slice id, uint64_t *ret_count);

#endif
