/* Rebuilds an aggregate's state without some violating events, and without the rollbacks that cancel them.
 *
 * A change that replaces or removes a value is omitted, so the old value retains its dots and other events still apply
 * to it. A change on which later ones depend, such as a counter's amount or a list position, is applied and then
 * reverted. */
#ifndef GS_NODE_VERDICTS_SURVIVORS_H
#define GS_NODE_VERDICTS_SURVIVORS_H

#include "node/history/rollback_attempts.h"
#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

/* Zero-initialize this struct, and free it with gs_survivors_close. */
struct gs_survivors {
    struct gs_replay replay; /* its state is the result, and is owned */
    bool met_rollback;       /* A rollback has already canceled one of the excluded events. */
    struct gs_arena arena;
    struct gs_vector replaced; /* covers the dots that excluded events superseded */
    struct gs_attempts attempts;
    struct gs_vector aware; /* Each origin's first event that is excluded or causally follows an excluded one. */
};

/* The events to exclude. All pointers are borrowed. */
struct gs_exclusion {
    struct gs_violating_event *const *violation_set;
    uint32_t count;
    /* Optional violations that are applied, except for the counter grants that also occur in `grants`. */
    const struct gs_exclusion *others;
    const struct gs_delta *grants;
};

/* Which of an aggregate's events are replayed. */
struct gs_survivors_range {
    const struct gs_event_change *of; /* names the aggregate */
    bool only_earlier;                /* Only the events before the change `of` are replayed. */
    uint64_t earlier_position;        /* the records up to this one precede `of` and all that is excluded */
};

/* Builds the state from the log. GS_EGONE, GS_ECORRUPT, GS_EIO, GS_ENOMEM; `survivors` must be closed in any case. */
int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past,
                       const struct gs_survivors_range *range, const struct gs_exclusion *exclusion);
/* Applies one more event, whose change of the aggregate is `delta`. 0 or GS_ENOMEM. */
int gs_survivors_apply(struct gs_survivors *survivors, const struct gs_exclusion *exclusion,
                       const struct gs_event *event, const struct gs_delta *delta);
/* Applies an operation, or ignores it if the state rejects it. Returns 0 or GS_ENOMEM. */
int gs_survivors_apply_op(struct gs_survivors *survivors, const struct gs_op *op, gs_hlc clock);
void gs_survivors_close(struct gs_survivors *survivors);

/* True if `a` comes before `b` in the order of the sweep. */
bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b);

#endif
