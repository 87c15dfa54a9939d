/* Decides which of two states of a volatile aggregate wins, so that a player whose access was removed cannot regain it
 * by a concurrent write.
 *
 * States are ordered by (access clock, clock, origin). The *access clock* is the timestamp of the last write in which a
 * game server changed which players have access. Other writes inherit it. A change of access therefore wins over all
 * writes that were made without it, except for a later change of access, which removals.h corrects. The order is total
 * and does not depend on the schema, so regions converge.
 *
 * An access clock of 0 stands for the state's own clock. Every write has 0, so that the latest write wins, if no access
 * rule of the type takes its players from a field. */
#ifndef GS_NODE_CORE_VOLATILE_PRECEDENCE_H
#define GS_NODE_CORE_VOLATILE_PRECEDENCE_H

#include "gossip/volatile_message.h"
#include "node/core/volatile/volatile.h"

/* Sets `access_clock` and `removals` of a locally written state. Call it just before gs_volatile_put. The state borrows
 * from `removals`, an empty buffer that the caller closes. */
void gs_volatile_rank(const struct gs_core *core, bool by_player, struct gs_volatile_state *state,
                      struct gs_buffer *removals);

static inline gs_hlc gs_volatile_access_clock(gs_hlc access_clock, gs_hlc clock) {
    return access_clock != 0 ? access_clock : clock;
}

/* True if the received state `item` wins over the local state in `cell`, or if `cell` is NULL. */
static inline bool gs_volatile_supersedes(const struct gs_volatile_item *item, const struct gs_volatile_cell *cell) {
    if (cell == NULL) {
        return true;
    }
    const gs_hlc theirs = gs_volatile_access_clock(item->access_clock, item->clock);
    const gs_hlc ours = gs_volatile_access_clock(cell->access_clock, cell->clock);
    if (theirs != ours) {
        return theirs > ours;
    }
    if (item->clock != cell->clock) {
        return item->clock > cell->clock;
    }
    return gs_origin_compare(&item->origin, &cell->origin) > 0;
}

#endif
