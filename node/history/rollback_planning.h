/* What the two ways to plan a rollback share: reading an aggregate's events, one by one. */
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
    bool releases_names; /* of the goal */
};

/* One event, valid until the next. */
typedef int (*gs_planning_fn)(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                              void *context);
/* Visits versions `first` to `last`, oldest first. The first error ends it. */
int gs_planning_walk(struct gs_planning *planning, uint64_t first, uint64_t last, gs_planning_fn visit, void *context);

/* The ids that an earlier rollback names: an array. Empty if the event is none, or its data was erased: then what it
 * cancelled is named again. */
struct gs_slice gs_planning_cancels(const struct gs_event *event);
/* What the event did to the aggregate. */
const struct gs_delta *gs_planning_delta(const struct gs_planning *planning, const struct gs_event *event);
/* Fills in what is shown of an event; 0 or GS_ENOMEM. */
int gs_planning_name(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                     struct gs_cancelled *ret_cancelled);
int gs_planning_rebuild(const struct gs_planning *planning, uint64_t version, struct gs_aggregate **ret_aggregate);

/* Adds to the plan's `seasons` for a canceled event, if the plan has its `before`. 0 or GS_ENOMEM. */
int gs_planning_note_seasons(struct gs_planning *planning, const struct gs_delta *delta);

/* gs_aggregate_inverse, with the names if the goal releases them. */
int gs_planning_invert(const struct gs_planning *planning, const struct gs_aggregate *now,
                       const struct gs_aggregate *past, struct gs_arena *arena, struct gs_op **ret_ops,
                       uint32_t *ret_count);

/* Applies one operation to the state of a replay, whoever holds the rights. Errors: gs_aggregate_prepare. */
int gs_planning_apply_op(struct gs_replay *replay, const struct gs_op *op, gs_hlc clock, struct gs_problem *problem);

/* The state without the events that the goal names, all others as they are: fills in cancelled, dependents, ops, before
 * and target. */
int gs_planning_pick(struct gs_planning *planning, const struct gs_rollback_goal *goal);

#endif
