/* The window of a rollback: an aggregate's newest events, as far back as the rollback's result depends on them.
 *
 * The canceled events are the named ones, and those of each rollback that is not itself canceled. The twin
 * (globalstate/twin.h) omits them and the rollbacks. A window therefore has the events of each of its rollbacks, and
 * every event that is concurrent with one of these or with a later one.
 *
 * A rollback whose events are not all available counts as an ordinary write, and its events stay in the twin. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_WINDOW_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_WINDOW_H

#include "node/history/event_cursor.h"
#include "node/history/rollback/rollback_causality.h"
#include "node/history/rollback/rollback_plan.h"

struct gs_window_event {
    struct gs_cancelled shown;
    struct gs_delta delta;
    uint64_t position;
    struct gs_rollback_event *named; /* a rollback's `cancels`, then its `confirms`, and then its `repairs` */
    uint32_t undone_count, cancel_count, named_count; /* where each of these ends */
    uint32_t uncertain_count;                         /* of the places that a rollback has recorded */
    const gs_dot *seen;                               /* as in struct gs_twin_event */
    uint32_t seen_count;
    bool is_rollback;
    bool is_expiry;                  /* it deletes an expired aggregate, or a part of one */
    bool is_announcement;            /* of an expiry */
    bool is_of_expiry, is_successor; /* temporary marks of rollback_expiry.c */
    bool is_cleanup;                 /* it discards the rights of a removed bounded counter */
    bool is_part;                    /* a first part of the removals of its writer's next rollback */
    bool is_complete;                /* a rollback whose events are all in the window */
    bool is_later;                   /* it does not precede `gs_window.until` */
    bool is_named;                   /* by the goal */
    bool is_canceled;                /* by a rollback in the history */
    bool is_pinned;                  /* canceled by a rollback that counts as an ordinary write */
    bool is_omitted;
    bool is_watched;      /* by a twin that omits it */
    bool is_restored;     /* the goal cancels its rollback, so a twin that has the event watches it */
    bool has_kept_timers; /* a rollback that has left the timers alone */
    bool keeps_timers;    /* such a rollback cancels it, so its changes of timers stay */
};

/* The caller zeroes a window, and sets the members up to `problem`, which are borrowed. */
struct gs_window {
    const struct gs_past *past;
    struct gs_slice type, id;
    uint64_t first, last;         /* versions that the window must have; `first` is 0 for none */
    const struct gs_delta *until; /* NULL, or only the events that precede this one count */
    bool traces_all;              /* every event gets `seen`, because any may be omitted later */
    struct gs_arena *arena;       /* for the events */
    struct gs_problem *problem;

    struct gs_aggregate *now;       /* the state at the version `last`; owned */
    struct gs_aggregate *base;      /* owned; NULL, or what stands for the state before the events */
    struct gs_window_event *events; /* newest first */
    uint32_t count, capacity;
    struct gs_window_track *tracks; /* the events of each origin */
    uint32_t track_count, track_capacity;
    bool lacks_history; /* the log no longer has something that the result depends on */
    uint64_t oldest;    /* the oldest version whose state is retained */
    size_t bytes;
    struct gs_event_cursor cursor;
    struct gs_causality causality;
};

/* Reads the window for `goal`. A goal without events cancels the versions from `first` on, and reads nothing else.
 * Errors are those of gs_rollback_plan_make. */
int gs_window_load(struct gs_window *window, const struct gs_rollback_goal *goal);
void gs_window_close(struct gs_window *window);
/* Returns NULL if the window does not have the event. */
struct gs_window_event *gs_window_find(const struct gs_window *window, const struct gs_rollback_event *id);
bool gs_window_has_seen(const struct gs_window_event *event, const struct gs_window_event *other);
/* The greatest sequence number of `origin` before the window, or 0. */
uint64_t gs_window_floor(const struct gs_window *window, const gs_origin *origin);

/* Makes a copy of the state before the events, which the caller owns (rollback_twin.c). */
int gs_window_make_base(const struct gs_window *window, struct gs_aggregate **ret_base);
/* Builds the twin, which the caller frees before the window, also after an error. If `depends` is not
 * NULL, it gets the result of gs_twin_add for each event. */
int gs_window_build_twin(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_twin **ret_twin,
                         bool *depends);
/* The same without adding the events, whose `is_omitted` and `keeps_timers` it sets. */
int gs_window_begin_twin(struct gs_window *window, const struct gs_rollback_goal *goal, struct gs_twin **ret_twin);
struct gs_twin_event gs_window_make_twin_event(const struct gs_window_event *event, bool is_omitted, bool keeps_timers);

/* The change of `delta` that has the index of `at`, or NULL. */
const struct gs_change *gs_delta_find_change(const struct gs_delta *delta, gs_point at);
/* True if `a` comes before `b` when ordered by timestamp, and then by origin. */
bool gs_delta_precedes(const struct gs_delta *a, const struct gs_delta *b);
/* Copies a delta into `arena`, and adds its size to `*bytes`. */
int gs_delta_keep(const struct gs_delta *delta, struct gs_arena *arena, struct gs_delta *ret_copy, size_t *bytes);

#endif
