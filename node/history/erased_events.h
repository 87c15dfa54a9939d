/* Counts the events of an erased aggregate that this region's log still contains. */
#ifndef GS_NODE_HISTORY_ERASED_EVENTS_H
#define GS_NODE_HISTORY_ERASED_EVENTS_H

#include "node/history/pool.h"

/* Counts the events of an erased aggregate whose operations are still in the log. It reads each indexed record that has
 * an event of the aggregate. It uses short read transactions, because a long one would delay the removal of the erased
 * values from disk. The caller must not hold a reader of the pool. Returns 0 or an error of gs_history_borrow. */
int gs_erased_count_events(struct gs_history_pool *pool, struct gs_slice type, struct gs_slice id, uint64_t *ret_count);

#endif
