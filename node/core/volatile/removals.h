/* Makes the removal of a player from a volatile aggregate win over all concurrent changes.
 *
 * A state carries the list of the recent removals that it reflects (gossip/FORMAT.md, "Volatile state"). If the state
 * that wins (precedence.h) lacks a removal of the one that loses, the node writes their merge: the winner without those
 * players, with the union of both lists. A player who is added after the removal stays, because that state lists it.
 *
 * A removal leaves the list when it has *settled*: it is 30 seconds old, and this node has reached all members for that
 * long. Until then, the list outlives the aggregate's expiry. */
#ifndef GS_NODE_CORE_VOLATILE_REMOVALS_H
#define GS_NODE_CORE_VOLATILE_REMOVALS_H

#include "node/core/volatile/volatile.h"

/* Appends the list of the local write `state` to `out`. `cell` has the previous state, or is NULL. `may_remove` is
 * false if both states name the same players. The type must have rules. */
void gs_removals_record(const struct gs_core *core, const struct gs_volatile_cell *cell,
                        const struct gs_volatile_state *state, bool may_remove, struct gs_buffer *out);
/* True if two states of the type need a merge. `winning` and `losing` are their lists. */
bool gs_removals_are_missing(const struct gs_core *core, struct gs_slice type, struct gs_slice winning,
                             struct gs_slice losing);
/* Makes the merge of two such states current. It borrows both. */
void gs_removals_merge(struct gs_core *core, const struct gs_volatile_state *winner,
                       const struct gs_volatile_state *loser, struct gs_update *update);

#endif
