/* The twin of an aggregate: the state that its history gives without some events (crdt/SEMANTICS.md, "Twins").
 *
 * The caller passes the events after a base state in causal order. Each event that is not omitted runs its operations
 * again, against the state that its writer would have had. A twin is private: it must never be stored, or joined with
 * a replica. This header is not installed. */
#ifndef GLOBALSTATE_TWIN_H
#define GLOBALSTATE_TWIN_H

#include <globalstate/aggregate.h>

struct gs_twin;

struct gs_twin_event {
    const struct gs_delta *delta; /* borrowed for the life of the twin */
    /* The last event of each other origin that the writer had applied. Every writer has applied the base state. */
    const gs_dot *seen;
    uint32_t seen_count;
    bool is_omitted;
    bool is_watched;    /* gs_twin_visit_places covers the paths that it changes */
    bool is_rollback;   /* the list elements that it inserts are copies of deleted ones */
    bool is_exact;      /* the event is a rollback whose target was this very twin */
    bool keeps_timers;  /* of an omitted event, the changes of timers still count */
    bool may_have_base; /* its writer may have resolved it against an earlier state */
    bool is_cleanup;    /* the writer spends its rights of bounded counters that another event has removed */
};

/* A place where the history allows more than one result. `reason` has static storage. */
struct gs_uncertainty {
    struct gs_path path;
    const char *reason;
};

enum { GS_UNCERTAINTIES_MAX = 32 };

/* Finds the schema that applied to `delta`, or NULL. It must stay valid for the life of the twin. */
typedef int (*gs_twin_schema_fn)(void *context, const struct gs_delta *delta, const struct gs_schema **ret_schema);

/* Takes `base` on success. Returns NULL when out of memory. */
struct gs_twin *gs_twin_new(struct gs_aggregate *base, gs_twin_schema_fn find_schema, void *context);
void gs_twin_free(struct gs_twin *twin);
/* Returns to the base state, but retains which list elements are copies of which. */
void gs_twin_rewind(struct gs_twin *twin);

/* Adds the next event. Returns 1 if an operation of it has an effect, or overdraws a counter, only in the twin, and
 * otherwise 0. After GS_ENOMEM, GS_EOVERFLOW or an error of `find_schema`, the twin can only be freed. */
int gs_twin_add(struct gs_twin *twin, const struct gs_twin_event *event);
/* The changes that the last event has made in the twin. The result borrows from the twin. Returns 0 or GS_ENOMEM. */
int gs_twin_last_delta(struct gs_twin *twin, struct gs_delta *ret_delta);
/* Omits the last event after all. gs_twin_state must not have been called since it was added. 0 or GS_ENOMEM. */
int gs_twin_omit_last(struct gs_twin *twin);
/* The state with all events so far. It is borrowed, and changes only in the next call. NULL when out of memory. */
const struct gs_aggregate *gs_twin_state(struct gs_twin *twin);

/* Why an event could not have happened in a twin (crdt/SEMANTICS.md, "Twins"). */
enum gs_lack_kind {
    GS_LACK_NONE,
    GS_LACK_BOUND,  /* it takes a field beyond a bound */
    GS_LACK_ABSENT, /* it removes or edits something that is absent */
    GS_LACK_GAIN,   /* it removes a counter that held an omitted gain */
    GS_LACK_TIMER   /* it is the run of a timer that is absent */
};

struct gs_lack {
    enum gs_lack_kind kind;
    struct gs_path path;
    bool overwrites;       /* the event replaces a value that an omitted event wrote, which is no lack */
    bool is_only_deletion; /* all that it lacks is in its deletion of the aggregate, which the twin has too */
};

struct gs_twin_question {
    struct gs_twin_event event;
    const struct gs_schema *schema; /* of the event's time, or NULL */
    bool is_timer_run;
    struct gs_slice timer_action; /* empty if it is unknown */
};

/* Finds what the next event lacks in `twin`, but not in `reference`. Both twins have the same base and events, and the
 * reference omits fewer of them. The path is in `arena`. Errors are those of gs_twin_add. */
int gs_twin_find_lack(struct gs_twin *twin, struct gs_twin *reference, const struct gs_twin_question *question,
                      struct gs_arena *arena, struct gs_lack *ret_lack);

/* The place borrows from the twin. A result other than 0 ends the visit, which returns it. */
typedef int (*gs_twin_place_fn)(void *context, const struct gs_uncertainty *place);

/* Visits, in the order of their paths, the places where a change of a watched event is not fully reversed
 * (rollback.md, "Uncertain results"). `expired` is the real state if its expiry stays in effect but has not
 * deleted it yet, and otherwise NULL. Call it before gs_twin_finish. Errors are those of gs_twin_add. */
int gs_twin_visit_places(struct gs_twin *twin, const struct gs_aggregate *expired, gs_twin_place_fn visit,
                         void *context);

/* Computes, in `arena`, the operations that give `now` the values of the twin. `now` is the real state with the same
 * events. The caller owns `*ret_target`, the twin's state, and may add no more events. Errors are those of
 * gs_aggregate_inverse, and GS_EBOUND if a bounded counter would be created below its bound. */
int gs_twin_finish(struct gs_twin *twin, const struct gs_aggregate *now, struct gs_arena *arena, struct gs_op **ret_ops,
                   uint32_t *ret_count, struct gs_aggregate **ret_target, struct gs_problem *problem);

/* Records an uncertainty, unless it is known or the list is full. The path is copied. */
void gs_twin_doubt(struct gs_twin *twin, const struct gs_path *path, const char *reason);
/* Returns the uncertainties, which borrow from the twin. */
const struct gs_uncertainty *gs_twin_doubts(const struct gs_twin *twin, uint32_t *ret_count);

#endif
