/* Decides which of two states of a volatile aggregate wins, so that a player's writes cannot undo a removal.
 *
 * States are ordered by (access clock, clock, origin). The *access clock* is the clock of the last write in which a
 * server changed the players that the access rules name. Other writes inherit it. Such a change therefore wins over all
 * writes that were made without it, except for a later change of the same kind. The order is total and does not depend
 * on the schema, so regions converge.
 *
 * An access clock of 0 stands for the state's own clock. If the type has no pointer rule, or a member lacks
 * GS_FORM_ACCESS_CLOCKS, every write has that value, and the latest write wins. */
#ifndef GS_NODE_CORE_VOLATILE_PRECEDENCE_H
#define GS_NODE_CORE_VOLATILE_PRECEDENCE_H

#include "gossip/volatile_message.h"
#include "node/core/volatile/volatile.h"

/* Sets the access clock of a state that was written in this region, just before gs_volatile_put. 0 or GS_ENOMEM. */
int gs_volatile_set_access_clock(const struct gs_core *core, bool by_player, struct gs_volatile_state *state);

static inline gs_hlc gs_volatile_access_clock(gs_hlc access_clock, gs_hlc clock) {
    return access_clock != 0 ? access_clock : clock;
}

/* True if a received state replaces that of `cell`, which may be NULL. */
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
