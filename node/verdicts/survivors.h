/* The state against which an event is validated: that of all earlier events on an aggregate, without the violating
 * events of its episode. It is the twin that a rollback of those events would build
 * (node/history/rollback/rollback_window.h), and it follows the sweep from event to event. */
#ifndef GS_NODE_VERDICTS_SURVIVORS_H
#define GS_NODE_VERDICTS_SURVIVORS_H

#include "node/history/rollback/rollback_window.h"
#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

/* Zero it before use, do not move it, and free it with gs_survivors_close. */
struct gs_survivors {
    struct gs_event_change of; /* only the aggregate's type and id are set */
    struct gs_arena arena;
    struct gs_problem problem;
    struct gs_window window;
    struct gs_twin *twin;       /* owned; NULL without an episode */
    struct gs_aggregate *plain; /* owned; the state if there is no episode */
    bool has_next;              /* the twin has the event that is being validated */
};

/* Builds the state before `change`. `episode` may be NULL. All records up to `earlier_position` are older than the
 * change. Errors: GS_ETOOBIG beyond the limits of a rollback, GS_EGONE, GS_ENOTFOUND, GS_ECORRUPT, GS_EIO. */
int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past, const struct gs_event_change *change,
                       const struct gs_episode *episode, uint64_t earlier_position);
/* Concurrent rollbacks can leave a wrong state until their repair (repair.h). Builds the state before `change` as the
 * repair will make it, or returns GS_ENOTFOUND if no rollback is among the aggregate's 32 preceding events. */
int gs_survivors_build_repaired(struct gs_survivors *survivors, const struct gs_past *past,
                                const struct gs_event_change *change, uint64_t earlier_position);
/* Returns the state before the next event, and rewrites that event's `delta` as its writer would have written it
 * without the violations. Both results are valid until gs_survivors_pass. */
int gs_survivors_peek(struct gs_survivors *survivors, const struct gs_sweep *sweep, const struct gs_event *event,
                      struct gs_delta *delta, const struct gs_aggregate **ret_state);
/* Adds the next event, unless it `is_excluded`. Returns false if the state must be built again instead. */
bool gs_survivors_pass(struct gs_survivors *survivors, const struct gs_sweep *sweep, bool is_excluded,
                       const struct gs_event *event, const struct gs_delta *delta);
void gs_survivors_close(struct gs_survivors *survivors);

#endif
