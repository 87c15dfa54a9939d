/* Replays one aggregate's events in the order of their timestamps, with and without the events that a rollback affects.
 * Only the search for consequences uses this header.
 *
 * Events that an unrelated rollback has canceled are missing on both sides. An affected event that is canceled already
 * counts as if it were not, so an interrupted rollback finds the same dependent events again. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_REPLAY_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_REPLAY_H

#include "node/history/rollback/rollback_excerpt.h"

enum gs_role {
    GS_ROLE_NONE,
    GS_ROLE_NAMED,
    GS_ROLE_DEPENDENT,
    GS_ROLE_KEPT /* it is dependent, but stays in effect */
};

struct gs_replayed {
    struct gs_window_event *event;
    enum gs_role role;
    bool is_omitted_without, is_omitted_with; /* by rollbacks, unless its role says otherwise */
    bool keeps_timers;
    bool is_undone; /* it is affected, and a rollback that the replay has passed cancels it */
};

/* It owns all that it refers to. */
struct gs_replay {
    struct gs_memory memory; /* counts `arena` */
    struct gs_arena arena;
    struct gs_problem problem;
    struct gs_window window;
    struct gs_replayed *events; /* `window.count` of them, oldest first */
    uint32_t next;
    size_t bytes;      /* an estimate of its memory */
    size_t twin_bytes; /* the least that it allocates after it is loaded */
    struct gs_twin *without, *with;
    /* The `undoings` are the rollbacks that have canceled affected events: the first of each origin. An event whose
     * writer had applied one is compared to `undone`, which is `with` and those rollbacks. NULL if there is no
     * rollback. */
    struct gs_twin *undone;
    bool is_undone_stale; /* `undone` must be built again before its next use */
    const struct gs_window_event **undoings;
    uint32_t undoing_count;
};

/* Tells whether the rollback names an event. */
struct gs_named_test {
    bool (*is_named)(const void *context, const struct gs_delta *delta);
    const void *context;
};

/* Reads an aggregate's events from `first` up to the version `last`. Errors are those of gs_rollback_plan_make. The
 * caller frees `*ret_replay`, also after an error. */
int gs_replay_load(struct gs_past_schemas *schemas, const struct gs_read_key *key,
                   const struct gs_rollback_event *first, uint64_t last, struct gs_replay **ret_replay);
/* Replays a loaded aggregate up to its event `first`, which is then the next one. Errors are the same. */
int gs_replay_begin(struct gs_replay *replay, const struct gs_rollback_event *first, struct gs_named_test named);
/* NULL is allowed. */
void gs_replay_free(struct gs_replay *replay);

/* Returns NULL at the end. */
static inline const struct gs_window_event *gs_replay_peek(const struct gs_replay *replay) {
    return replay->next < replay->window.count ? replay->events[replay->next].event : NULL;
}

/* The following functions fail as gs_twin_add does. */

/* Finds what the next event lacks without the affected events. `schema` is that of its time, or NULL. */
int gs_replay_find_lack(struct gs_replay *replay, const struct gs_schema *schema, struct gs_arena *arena,
                        struct gs_lack *ret_lack);
/* Passes the next event. */
int gs_replay_pass(struct gs_replay *replay, enum gs_role role);
/* At the end, sets `*ret_result` to the state without the named events, and with `follows` also without the dependent
 * ones. It borrows from the replay. Adds the rules that this state breaks because of them, if there is a `schema`. */
int gs_replay_finish(struct gs_replay *replay, const struct gs_schema *schema, bool follows, bool keeps_timers,
                     const struct gs_aggregate **ret_result, struct gs_violations *violations);
/* After gs_replay_finish, visits the places where that state does not fully reverse a canceled change. */
int gs_replay_visit_places(struct gs_replay *replay, gs_twin_place_fn visit, void *context);
/* Returns the role of the event with this timestamp. */
enum gs_role gs_replay_find_role(const struct gs_replay *replay, gs_hlc clock);

#endif
