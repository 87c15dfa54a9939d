/* The code that the two rollback planners share. One returns an aggregate to an earlier version, and the other cancels
 * selected events. */
#ifndef GS_NODE_HISTORY_ROLLBACK_PLANNING_H
#define GS_NODE_HISTORY_ROLLBACK_PLANNING_H

#include "node/history/rollback_bounded.h"
#include "node/history/rollback_plan.h"

struct gs_planning {
    const struct gs_past *past;
    struct gs_slice type;
    struct gs_slice id;
    struct gs_rollback_plan *plan;
    struct gs_past_record record;
    struct gs_problem *problem;
    bool releases_names; /* The rollback makes the `once` names of the canceled events usable again. */
};

/* Receives one event, which is valid until the next event is read. */
typedef int (*gs_planning_fn)(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                              void *context);
/* Calls `visit` for the aggregate's events with versions `first` to `last`, oldest first. Stops at the first error, and
 * returns it. */
int gs_planning_walk(struct gs_planning *planning, uint64_t first, uint64_t last, gs_planning_fn visit, void *context);

/* If `event` is a rollback, returns the encoded array of the event ids that it canceled. Otherwise the result is empty.
 * It is also empty if the rollback's data was erased, so a new plan then lists the canceled events again. */
struct gs_slice gs_planning_cancels(const struct gs_event *event);
/* Returns the event's delta for the aggregate that is being rolled back. */
const struct gs_delta *gs_planning_delta(const struct gs_planning *planning, const struct gs_event *event);
/* Fills in `ret_cancelled`, the entry that describes `event` in a rollback plan. Returns 0 or GS_ENOMEM. */
int gs_planning_name(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                     struct gs_cancelled *ret_cancelled);
int gs_planning_rebuild(const struct gs_planning *planning, uint64_t version, struct gs_aggregate **ret_aggregate);

/* Adds to `plan->seasons` the leaderboard seasons that a canceled event began, and the ended seasons that it changed. A
 * rollback cannot undo these changes, so it reports them. Does nothing if the current state, `plan->before`, is NULL.
 * Returns 0 or GS_ENOMEM. */
int gs_planning_note_seasons(struct gs_planning *planning, const struct gs_delta *delta);

/* Computes the operations that turn the state `now` back into `past`, using gs_aggregate_inverse. If
 * `planning->releases_names` is set, they also restore which `once` names are used. */
int gs_planning_invert(const struct gs_planning *planning, const struct gs_aggregate *now,
                       const struct gs_aggregate *past, struct gs_arena *arena, struct gs_op **ret_ops,
                       uint32_t *ret_count);

/* Applies one operation to the state that a rollback is rebuilding, regardless of which region holds the rights of
 * bounded counters. Returns 0 or an error of gs_aggregate_prepare. */
int gs_planning_apply_op(struct gs_replay *replay, const struct gs_op *op, gs_hlc clock, struct gs_problem *problem);

/* Plans a rollback of only the events that the goal names. Sets the plan's `cancelled`, `dependents`, `ops`, `before`
 * and `target`. */
int gs_planning_pick(struct gs_planning *planning, const struct gs_rollback_goal *goal);

#endif
