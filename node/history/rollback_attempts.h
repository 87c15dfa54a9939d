/* Retries operations that had no effect because of events that a rollback or a compensation now cancels.
 *
 * For example, a best score of 500 changes nothing after a false 9999, but must count once the 9999 is canceled. An
 * event records an operation without effect as an *attempt* (globalstate/delta.h). An attempt runs again only if it
 * still has no effect on the state with all events, so it never removes a concurrent write. All functions that return
 * an int return 0 or GS_ENOMEM. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ATTEMPTS_H
#define GS_NODE_HISTORY_ROLLBACK_ATTEMPTS_H

#include "node/history/rollback_supersede.h"

/* The fields, set elements and leaderboard members that some changes wrote. Zero-initialize. */
struct gs_places {
    struct gs_op *items; /* one operation that names each place, in the arena passed to gs_places_add */
    uint32_t count, capacity;
    struct gs_place_key *index; /* a search tree over `items`, in the arena passed to gs_places_add */
};

int gs_places_add(struct gs_places *places, struct gs_arena *arena, const struct gs_change *change);
bool gs_places_overlap(const struct gs_places *places, const struct gs_change *change);
/* True if the operation and the change may concern the same data: one path begins with the other, and they do not name
 * different elements of a set or members of a leaderboard. */
bool gs_op_overlaps(const struct gs_op *op, const struct gs_change *change);
/* Returns an operation that removes the set element, leaderboard member or field that `change` names. The result
 * borrows from `change`. */
struct gs_op gs_change_removal(const struct gs_change *change);

/* The state with which a rollback retries attempts, which are operations that originally had no effect. Zero-initialize
 * it, and free it with gs_attempts_close. */
struct gs_attempts {
    /* The state including the canceled events; owned. It is NULL until one of them fills `blocked` or changes a
     * bounded counter. */
    struct gs_aggregate *actual;
    struct gs_places written; /* the fields, elements and members that canceled events changed */
    /* the fields from which canceled events may have removed counter amounts, which have no dots (write ids) */
    struct gs_places unset;
    struct gs_places blocked; /* the places where canceled changes may have made later operations ineffective */
    struct gs_places best;    /* the places where canceled events wrote or attempted a `max` or `min` */
    /* the places in `best`, and those where canceled events wrote anything except a counter amount, list or log */
    struct gs_places values;
    struct gs_places logs; /* the log fields in which canceled changes may have added or removed entries */
};

/* Records what a canceled event changed, so that the later operations that it made ineffective can be retried. Call it
 * before any part of the event is applied to `replay`. */
int gs_attempts_cancel(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta);
/* Processes an event that an earlier rollback canceled. Its values can hide data that a now canceled `unset` removed,
 * so the places where the two overlap are added to `attempts->values`. */
int gs_attempts_note_undone(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta);
/* Returns true if an operation of `delta` overlaps one of the places, even an operation that had no effect. */
bool gs_places_overlap_delta(const struct gs_places *places, const struct gs_delta *delta);
/* Applies an event that is not canceled to `replay`, and retries its operations that originally had no effect. `seen`
 * describes the events that its writer had applied, or is NULL if no canceled event can have affected it. Sets
 * `*ret_revived` if an operation has an effect only without the canceled events. */
int gs_attempts_apply(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                      const struct gs_seen *seen, bool *ret_revived);
void gs_attempts_close(struct gs_attempts *attempts);

#endif
