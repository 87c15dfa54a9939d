/* The expiry time in the plans of the automatic restoration (node/verdicts/postponement.h), which is the only rollback
 * that sets one. */
#ifndef GS_NODE_HISTORY_ROLLBACK_RESTORATION_H
#define GS_NODE_HISTORY_ROLLBACK_RESTORATION_H

#include "node/history/rollback/rollback_window.h"

/* Adds the target's expiry time to the plan, or empties the plan if the target would not exist at `alive_at_ms`. */
void gs_restoration_add_expiry(uint64_t alive_at_ms, struct gs_rollback_plan *plan);
/* A write that is concurrent with the restoration of an absent aggregate has created it, with its own expiry time or
 * with none. That time replaces the restored one in the plan that repairs `rollback`. */
void gs_restoration_yield_expiry(const struct gs_window *window, const struct gs_window_event *rollback,
                                 struct gs_rollback_plan *plan);

#endif
