/* What an expiry (node/core/state/expiry.h) means for a rollback.
 *
 * An announcement removes nothing, so a twin's data does not depend on it. Canceling it cancels the events that carried
 * the expiry out: the deletions of all regions, their removals of late writes, and the events that discard their
 * rights. Canceling one of these deletions does the same. A void announcement has no such events.
 *
 * An aggregate whose announcement is in effect counts as deleted. A plan that restores it starts from a prediction of
 * the deletion. The core validates that plan, waits for the deletion, and reports a version conflict, so that the next
 * plan cancels a real deletion. Any other plan has no operations. If a renewal then revives the aggregate, it was
 * concurrent with the rollback, and a repair follows (node/verdicts/repair.h). */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_EXPIRY_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_EXPIRY_H

#include "node/history/rollback/rollback_window.h"

struct gs_expiry_effect {
    bool is_hidden;     /* the aggregate is announced as expired, and `window->now` is a prediction */
    bool stays_expired; /* the rollback leads to an expired aggregate */
};

/* Adapts a loaded window to the expiries in it. Returns 0 or an error of gs_rollback_plan_make. */
int gs_window_resolve_expiry(struct gs_window *window, const struct gs_rollback_goal *goal,
                             struct gs_expiry_effect *ret_effect);
/* Cancels the events of the same expiry that `rollback` had not applied when it canceled `deletion`. */
void gs_window_cancel_duplicates(struct gs_window *window, const struct gs_window_event *rollback,
                                 const struct gs_window_event *deletion);
/* Finds the expiry time that a deletion has removed, or 0 if it has removed no announcement. Returns 0 or an error of
 * the reader. */
int gs_window_find_announced(const struct gs_window *window, const struct gs_delta *deletion, uint64_t *ret_ms);
/* True for a deletion whose expiry an earlier event has reported. */
bool gs_window_is_silent(const struct gs_window_event *event);
/* The expiry time of an existing aggregate, or 0. */
uint64_t gs_rollback_expiry_ms(const struct gs_aggregate *state);

#endif
