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

/* An aggregate's state, rebuilt without selected violating events. Zero it before use, and free it with
 * gs_survivors_close. */
struct gs_survivors {
    struct gs_replay replay; /* `replay.state` is the rebuilt state, which this struct owns. */
    bool met_rollback;       /* A rollback has already canceled one of the excluded events. */
    struct gs_arena arena;
    /* A version vector that covers the writes that the excluded events overwrote or removed. */
    struct gs_vector replaced;
    struct gs_attempts attempts;
    struct gs_vector aware; /* Each origin's first event that is excluded or causally follows an excluded one. */
};

/* The events to exclude. All pointers are borrowed. */
struct gs_exclusion {
    struct gs_violating_event *const *violation_set;
    uint32_t count;
    /* Further violating events, or NULL. They are replayed, but without any grant that has the same counter and `once`
     * name as a grant in `grants`. */
    const struct gs_exclusion *others;
    const struct gs_delta *grants;
};

/* Which of an aggregate's events are replayed. */
struct gs_survivors_range {
    const struct gs_event_change *of; /* A change whose aggregate is the one to rebuild. */
    bool only_earlier;                /* Only the events before the change `of` are replayed. */
    /* A log position up to which all records are older than the change `of` and all excluded events. */
    uint64_t earlier_position;
};

/* Rebuilds an aggregate's state from the log, without the events in `exclusion`. The caller must close `survivors`,
 * even after an error: GS_EGONE, GS_ECORRUPT, GS_EIO or GS_ENOMEM. */
int gs_survivors_build(struct gs_survivors *survivors, const struct gs_past *past,
                       const struct gs_survivors_range *range, const struct gs_exclusion *exclusion);
/* Advances the rebuilt state by one event, but omits the event's effect if it is excluded. `delta` is the event's
 * change to the aggregate. Returns 0 or GS_ENOMEM. */
int gs_survivors_apply(struct gs_survivors *survivors, const struct gs_exclusion *exclusion,
                       const struct gs_event *event, const struct gs_delta *delta);
/* Prepares a nonempty delta for validation against the rebuilt state. A value that a compensation restored has its old
 * dots there, so the delta's removals must name those. The result borrows from `arena`. Returns 0 or GS_ENOMEM. */
int gs_survivors_adapt(struct gs_survivors *survivors, struct gs_arena *arena, struct gs_delta *delta);
/* Applies an operation, or ignores it if the state rejects it. Returns 0 or GS_ENOMEM. */
int gs_survivors_apply_op(struct gs_survivors *survivors, const struct gs_op *op, gs_hlc clock);
void gs_survivors_close(struct gs_survivors *survivors);

/* True if `a` comes before `b` when ordered by timestamp, and then by origin. */
bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b);

#endif
