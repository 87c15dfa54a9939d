/* Removes the values that a later write would have replaced if a canceled event had not replaced them first.
 *
 * A change lists the dots that its writer saw. Without the canceled events, that writer would also have seen older
 * values. Only those are removed here: concurrent writes stay, and no new value is written. */
#ifndef GS_NODE_HISTORY_ROLLBACK_SUPERSEDE_H
#define GS_NODE_HISTORY_ROLLBACK_SUPERSEDE_H

#include "gossip/vector.h"
#include "node/history/rollback_bounded.h"

/* What the writer of an event would have seen without the canceled events. All members are borrowed. */
struct gs_seen {
    const struct gs_vector *events; /* NULL: nothing is removed */
    const bool *stamps; /* for each gs_replay_stamp_number below `stamp_count`; later stamps count as seen */
    uint64_t stamp_count;
    bool is_assumed; /* nothing proves that the writer knew of a canceled event */
};

/* Raises `events` to cover the delta and everything that it supersedes. 0 or GS_ENOMEM. */
int gs_seen_add_claims(struct gs_vector *events, const struct gs_delta *delta);

/* A visitor for gs_delta_visit_claims. `firsts` is a gs_vector that names one event for some origins. Returns 1 if the
 * point belongs to its origin's event or to a later one, and otherwise 0. */
int gs_point_reaches_first(void *firsts, const gs_origin *origin, gs_point at);

/* True if a change of this kind writes no value. */
bool gs_op_only_removes(enum gs_op_kind kind);

/* Call it before the change is applied. Amounts under `once` names have no dots, and are removed only `with_names`.
 * Bounded counters stay. Returns 1 if it removed something; otherwise 0 or GS_ENOMEM. */
int gs_replay_supersede(struct gs_replay *replay, const struct gs_change *change, const struct gs_seen *seen,
                        bool with_names);

/* Applies a change that only removes dots. 0 or GS_ENOMEM. */
int gs_replay_remove(struct gs_replay *replay, const struct gs_change *change);

#endif
