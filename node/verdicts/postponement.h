/* This code exists only for old data: it reads the unannounced deletions of releases 0.3 to 0.7, and runs when such
 * a deletion has missed a write (node/core/state/expiry_apply.c).
 *
 * It decides whether the deletion of the expired aggregate must be canceled, because a region that had not received
 * it has postponed or canceled the expiry. repair.h writes the rollback, the *automatic restoration*.
 *
 * The decision waits until every region has acknowledged the postponement. Any region that took the aggregate for
 * expired and created it again has then delivered that write. Such a new aggregate stays, and nothing is restored.
 * Clients see the deletion until then, so a write in that interval can rule the restoration out too. */
#ifndef GS_NODE_VERDICTS_POSTPONEMENT_H
#define GS_NODE_VERDICTS_POSTPONEMENT_H

#include "node/history/event_cursor.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/model/verdicts.h"

/* The cursor is at a gs.expired event, of which `change` is the change. `facts` describes `cursor->past->origins`.
 * Returns 1 if it has set the events of `goal`, which are in `arena`. Returns 0 if there are none, or if the region of
 * an earlier deletion cancels them. The errors are those of gs_rollback_plan_make, and:
 * - GS_EBUSY: An acknowledgment is missing.
 * - GS_EOVERLOADED: Another call must continue the search in `cursor->past->causality`.
 * - GS_EGUARD: `goal` is set, but canceling its events would not give the right state. */
int gs_postponement_find(const struct gs_event_cursor *cursor, const struct gs_event_change *change,
                         const struct gs_verdict_origin *facts, struct gs_arena *arena, struct gs_rollback_goal *goal);

#endif
