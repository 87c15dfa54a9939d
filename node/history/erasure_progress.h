/* Reports what this region's disk still has of an erased aggregate. */
#ifndef GS_NODE_HISTORY_ERASURE_PROGRESS_H
#define GS_NODE_HISTORY_ERASURE_PROGRESS_H

#include "node/history/pool.h"
#include "node/store/removal.h"

struct gs_erasure_progress {
    bool is_finished;         /* The store has removed everything that it can remove. */
    uint64_t events;          /* The events whose operations on the aggregate are still in the log. */
    uint64_t unsealed_events; /* Those of them that only retention removes. */
    bool needs_repeat;        /* A release before 0.9 did the removal, and left the derived rows of those events. */
};

/* Reads each indexed record that has an event of the aggregate, whose `version` is ignored. Unsealed events that the
 * index lacks count as one, once the removal has found them. It uses short read transactions, because a long one would
 * delay the removal. The caller must not hold a reader of the pool. Returns 0 or an error of gs_history_borrow. */
int gs_erasure_progress_read(struct gs_history_pool *pool, const struct gs_erased_state *state,
                             struct gs_erasure_progress *ret_progress);

/* Returns "running", "completed", or "retained" if the removal is finished but unsealed events remain. */
const char *gs_erasure_progress_status(const struct gs_erasure_progress *progress);

#endif
