/* The state that an aggregate's events make without some breaches, and without the rollbacks that cancel these.
 *
 * A change that replaces or removes something is left out, so that what it replaced is there again with its original
 * dots, and other events still apply to it. A change on which later ones build (an amount of a counter, a place in a
 * list) is applied and then reversed. */
#ifndef GS_NODE_VERDICTS_SURVIVORS_H
#define GS_NODE_VERDICTS_SURVIVORS_H

#include "node/history/rollback_attempts.h"
#include "node/verdicts/breaches.h"
#include "node/verdicts/sweep.h"

/* Zero-initialise; gs_survivors_close. */
struct gs_survivors {
    struct gs_replay replay; /* its state is the result, and is owned */
    bool met_rollback;       /* a rollback has already cancelled one of the excluded breaches */
    struct gs_arena arena;
    struct gs_vector replaced; /* covers the dots that excluded events superseded */
    struct gs_attempts attempts;
    struct gs_vector aware; /* of each origin, the first event that was excluded or knew of an excluded one */
};

/* What is left out; borrowed. */
struct gs_exclusion {
    struct gs_breach *const *breaches;
    uint32_t count;
    /* Optional. These breaches stay, except for their grants to counters that `grants` makes too. */
    const struct gs_exclusion *others;
    const struct gs_delta *grants;
};

/* Which of an aggregate's events are replayed. */
struct gs_survivors_range {
    const struct gs_event_change *of; /* names the aggregate */
    bool only_earlier;                /* only the events before the one of `of`; else all */
    uint64_t earlier_position;        /* the records up to this one precede `of` and all that is excluded */
};

/* Builds the state from the log. GS_EGONE, GS_ECORRUPT, GS_EIO, GS_ENOMEM; `survivors` must be closed in any case. */
int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past,
                       const struct gs_survivors_range *range, const struct gs_exclusion *exclusion);
/* Applies one more event, whose change of the aggregate is `delta`. 0 or GS_ENOMEM. */
int gs_survivors_apply(struct gs_survivors *survivors, const struct gs_exclusion *exclusion,
                       const struct gs_event *event, const struct gs_delta *delta);
/* Applies an operation. One that the state refuses is ignored. 0 or GS_ENOMEM. */
int gs_survivors_apply_op(struct gs_survivors *survivors, const struct gs_op *op, gs_hlc clock);
void gs_survivors_close(struct gs_survivors *survivors);

/* True if `a` comes before `b` in the order of the sweep. */
bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b);

#endif
