/* Later operations that canceled events had made ineffective, in the state that a rollback or a compensation builds.
 *
 * A score of 500 changes nothing after a false 9999, and must count once the 9999 is canceled. Such an attempt
 * (globalstate/delta.h) runs again only if it still has no effect on the state with all events. It therefore never
 * removes a concurrent write. All functions that return an int return 0 or GS_ENOMEM. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ATTEMPTS_H
#define GS_NODE_HISTORY_ROLLBACK_ATTEMPTS_H

#include "node/history/rollback_supersede.h"

/* The fields, set elements and leaderboard members that some changes wrote. Zero-initialize. */
struct gs_places {
    struct gs_op *items; /* in an arena */
    uint32_t count, capacity;
    struct gs_place_key *index; /* in the same arena */
};

int gs_places_add(struct gs_places *places, struct gs_arena *arena, const struct gs_change *change);
bool gs_places_overlap(const struct gs_places *places, const struct gs_change *change);
/* True if the operation and the change may concern the same data: one path begins with the other, and they do not name
 * different elements of a set or members of a leaderboard. */
bool gs_op_overlaps(const struct gs_op *op, const struct gs_change *change);
/* The operation that removes the element, the member or the field that the change names. It borrows from it. */
struct gs_op gs_change_removal(const struct gs_change *change);

/* The state for replaying attempts. Zero-initialize it, and free it with gs_attempts_close. */
struct gs_attempts {
    /* The state including the canceled events; owned. It is NULL while `blocked` is empty. */
    struct gs_aggregate *actual;
    struct gs_places written; /* where canceled events changed anything */
    struct gs_places unset;   /* where they can have removed amounts, which have no dots */
    struct gs_places blocked; /* where canceled changes can have made later operations ineffective */
    struct gs_places best;    /* where canceled events wrote or attempted a `max` or `min` */
    struct gs_places values;  /* `best`, plus where canceled events wrote anything but an amount, list or log. */
    struct gs_places logs;    /* where canceled changes can have added or removed log entries */
};

/* Records a canceled event. Call it before any part of the event is applied to the replay. */
int gs_attempts_cancel(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta);
/* For an event that an earlier rollback canceled: adds to `values` where it can hide what a canceled unset removed. */
int gs_attempts_note_undone(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta);
/* True if the event changes or attempts anything at one of the places. */
bool gs_places_overlap_delta(const struct gs_places *places, const struct gs_delta *delta);
/* Applies an event that stays, with its attempts. `seen` is NULL if no canceled event can have affected it.
 * `*ret_revived` is true if an operation has an effect only without the canceled events. */
int gs_attempts_apply(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                      const struct gs_seen *seen, bool *ret_revived);
void gs_attempts_close(struct gs_attempts *attempts);

#endif
