/* The code that both rollback planners use to read an aggregate's events. */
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
    bool releases_names; /* The rollback's goal releases `once` names. */
};

/* Receives one event, which is valid until the next event is read. */
typedef int (*gs_planning_fn)(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                              void *context);
/* Visits versions `first` to `last`, oldest first. The first error ends it. */
int gs_planning_walk(struct gs_planning *planning, uint64_t first, uint64_t last, gs_planning_fn visit, void *context);

/* Returns the array of event ids that an earlier rollback canceled. It is empty if `event` is not a rollback or its
 * data was erased; the events that it canceled are then listed again. */
struct gs_slice gs_planning_cancels(const struct gs_event *event);
/* Returns the event's delta for the aggregate that is being rolled back. */
const struct gs_delta *gs_planning_delta(const struct gs_planning *planning, const struct gs_event *event);
/* Fills in the description of an event for the plan. Returns 0 or GS_ENOMEM. */
int gs_planning_name(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                     struct gs_cancelled *ret_cancelled);
int gs_planning_rebuild(const struct gs_planning *planning, uint64_t version, struct gs_aggregate **ret_aggregate);

/* Adds to the plan's `seasons` for a canceled event, if the plan has its `before`. 0 or GS_ENOMEM. */
int gs_planning_note_seasons(struct gs_planning *planning, const struct gs_delta *delta);

/* gs_aggregate_inverse, with the names if the goal releases them. */
int gs_planning_invert(const struct gs_planning *planning, const struct gs_aggregate *now,
                       const struct gs_aggregate *past, struct gs_arena *arena, struct gs_op **ret_ops,
                       uint32_t *ret_count);

/* Applies one operation to the state of a replay, regardless of rights. Errors are those of gs_aggregate_prepare. */
int gs_planning_apply_op(struct gs_replay *replay, const struct gs_op *op, gs_hlc clock, struct gs_problem *problem);

/* Plans a rollback of only the events that the goal names. Sets the plan's `cancelled`, `dependents`, `ops`, `before`
 * and `target`. */
int gs_planning_pick(struct gs_planning *planning, const struct gs_rollback_goal *goal);

#endif
