/* A lost write that an operator repeats (node/core/lost/repeat.h). GS_COMMAND_FORKS makes the plan, and a
 * GS_COMMAND_WRITE with `repeat` executes it. */
#ifndef GS_NODE_MODEL_COMMANDS_REPEAT_H
#define GS_NODE_MODEL_COMMANDS_REPEAT_H

#include "node/model/commands/write.h"
#include "node/model/paths.h"

/* A place in this node's list, and the event that must be there. */
struct gs_lost_place {
    uint32_t index;
    struct gs_head event; /* `seq` is 0 for no place */
};

enum { GS_REPEAT_PREDECESSORS_MAX = 256 };

/* Why the core has not executed a write that today's rules may allow. The write's error is then GS_EPRECONDITION. */
enum gs_repeat_hold {
    GS_REPEAT_NOT_HELD,
    GS_REPEAT_PREVIEWED, /* nothing prevents the write */
    GS_REPEAT_NAME_USED, /* the change's `once` name is used */
    GS_REPEAT_OUTDATED,  /* an aggregate has changed since its history was read */
    GS_REPEAT_DOUBTFUL   /* `doubt`, `conflict` or both are set */
};

struct gs_repeat {
    /* The plan, in the arena of its command. */
    struct gs_lost_place place;
    struct gs_head id; /* the event's id in the API */
    char region[GS_REGION_NAME_MAX + 1];
    const struct gs_event *event; /* NULL if it is erased */
    const char *obstacle;         /* why the node cannot repeat it, or NULL. Only then is the rest of the plan set. */
    const char *doubt;            /* why it needs a confirmation whatever the state is, or NULL */
    struct gs_write write;        /* a call has no changes */
    struct gs_slice args;         /* the arguments of a call, or empty */
    /* The change whose home orders the write and its retries. If it is NULL, only the region that decides for `region`
     * may execute the write (node/core/closing/failover.h). */
    const struct gs_event_change *home;
    /* The events that have repeated the earlier lost writes which this one builds on or overwrites. */
    struct gs_head predecessors[GS_REPEAT_PREDECESSORS_MAX];
    uint32_t predecessor_count;
    struct gs_vector seen; /* the event's author had applied at least these events; not owned */
    bool needs_same_state; /* it is no call, and its meaning depends on the state of its aggregates */
    bool follows_listed;   /* an earlier listed write changes an aggregate that it uses; a call's run adds to this */
    /* For each change, whether the preceding lost write to its aggregate has not been repeated. */
    bool lacks_predecessor[GS_EVENT_AGGREGATES_MAX];

    /* The caller sets these before the write. */
    bool is_preview, is_confirmed;
    uint64_t *versions; /* for each change, up to which gs_past_review_repeat has read the history */

    /* The write sets these. */
    enum gs_repeat_hold hold;
    bool has_drawn;                       /* the call has used random numbers */
    char conflict[GS_PROBLEM_DETAIL_MAX]; /* the first conflict with other changes, or ""; the review can set it too */
};

/* Sets `conflict` to "BEFORE type/id/path AFTER", unless it is set. `path` may be NULL. */
void gs_repeat_report(struct gs_repeat *repeat, const char *before, const struct gs_event_change *on,
                      const struct gs_path *path, const char *after);
/* Reports the first difference between a call's lost change and its new one. Either may be NULL. */
void gs_repeat_compare_effects(struct gs_repeat *repeat, const struct gs_event_change *lost,
                               const struct gs_event_change *now);
/* Returns the event's change to the aggregate of `like`, or NULL. */
const struct gs_event_change *gs_repeat_find_change(const struct gs_event *event, const struct gs_event_change *like);
bool gs_repeat_is_predecessor(const struct gs_repeat *repeat, const gs_origin *origin, uint64_t seq);
/* True if the change takes a field, an element, a member, a flag or a season away. */
bool gs_change_removes(const struct gs_change *change);
/* Returns a change of `delta` that `lost` would overwrite, or that removes something to which `lost` writes; or NULL.
 */
const struct gs_change *gs_delta_find_clash(const struct gs_delta *delta, const struct gs_delta *lost);
/* True if no reader sees the change, because it only moves rights or marks a deletion. */
bool gs_change_is_incidental(const struct gs_change *change);

#endif
