/* A lost write that an operator repeats (node/core/forks/repeat.h). GS_COMMAND_FORKS makes the plan, and a
 * GS_COMMAND_WRITE with `repeat` executes it. */
#ifndef GS_NODE_MODEL_COMMANDS_REPEAT_H
#define GS_NODE_MODEL_COMMANDS_REPEAT_H

#include "node/model/commands/write.h"

/* A place in this node's list, and the event that must be there. */
struct gs_lost_place {
    uint32_t index;
    struct gs_head event; /* `seq` is 0 for no place */
};

enum { GS_REPEAT_PREDECESSORS_MAX = 64 };

/* Why the core has not executed a write that today's rules may allow. The write's error is then GS_EPRECONDITION. */
enum gs_repeat_hold {
    GS_REPEAT_NOT_HELD,
    GS_REPEAT_PREVIEWED, /* nothing prevents the write */
    GS_REPEAT_NAME_USED, /* the change's `once` name is used */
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
    /* The events that have repeated the earlier lost writes which this one has superseded. */
    struct gs_head predecessors[GS_REPEAT_PREDECESSORS_MAX];
    uint32_t predecessor_count;
    bool is_forked; /* the event comes from a discarded branch, whose dots can name other events here */

    /* The caller sets these before the write. */
    bool is_preview, is_confirmed;

    /* The write sets these. */
    enum gs_repeat_hold hold;
    char conflict[GS_PROBLEM_DETAIL_MAX]; /* how the write conflicts with later changes, or "" */
};

#endif
