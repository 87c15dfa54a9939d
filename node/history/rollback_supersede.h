/* During a rollback, removes the values that a later write would have replaced if a canceled event had not replaced
 * them first.
 *
 * A change lists the dots (write ids) of the values that it replaces. Without the canceled events, its writer would
 * also have seen and replaced older values. Only those older values are removed here: concurrent writes stay, and no
 * new value is written. */
#ifndef GS_NODE_HISTORY_ROLLBACK_SUPERSEDE_H
#define GS_NODE_HISTORY_ROLLBACK_SUPERSEDE_H

#include "gossip/vector.h"
#include "node/history/rollback_bounded.h"

/* The writes that would have been visible to an event's writer if the events that a rollback cancels had not happened.
 * All members are borrowed. */
struct gs_seen {
    /* the events that the writer had applied; if NULL, gs_replay_supersede removes nothing */
    const struct gs_vector *events;
    /* Whether each synthetic correction of the replay counts as visible to the writer, indexed by
     * gs_replay_stamp_number. Corrections from `stamp_count` on always do. */
    const bool *stamps;
    uint64_t stamp_count;
    bool is_assumed; /* it is assumed, but not proven, that the writer had applied a canceled event */
};

/* Advances the version vector `events` to include the delta's event and all writes that the delta replaces or refers
 * to. Returns 0 or GS_ENOMEM. */
int gs_seen_add_claims(struct gs_vector *events, const struct gs_delta *delta);

/* A callback for gs_delta_visit_claims. `firsts` is a gs_vector of sequence numbers by origin. Returns 1 if it has a
 * number for `origin` and `at.seq` is at least that number, and otherwise 0. */
int gs_point_reaches_first(void *firsts, const gs_origin *origin, gs_point at);

/* Returns true if a change of this kind only removes a field, set element or leaderboard member. */
bool gs_op_only_removes(enum gs_op_kind kind);

/* Removes from the replayed state the values that `change` would have replaced if its writer had seen the writes in
 * `seen`. Call it before the change is applied. Grants (`once` increments) do not record their event, so they are
 * removed only if `with_names` is set. Bounded counters stay. Returns 1 if it removed something, and otherwise 0 or
 * GS_ENOMEM. */
int gs_replay_supersede(struct gs_replay *replay, const struct gs_change *change, const struct gs_seen *seen,
                        bool with_names);

/* Rewrites a change that only removes, so that it removes those values of the replayed state that `seen` covers. The
 * removal of a bounded counter stays as it is. The result borrows from `arena`. Returns 0 or GS_ENOMEM. */
int gs_replay_widen_removal(const struct gs_replay *replay, const struct gs_seen *seen, struct gs_arena *arena,
                            struct gs_change *removal);

/* Applies `change` to the replayed state. The change must only remove existing values, identified by their dots (write
 * ids). Returns 0 or GS_ENOMEM. */
int gs_replay_remove(struct gs_replay *replay, const struct gs_change *change);

#endif
