/* Cancels *late grants*: grants to a bounded counter that arrive after its aggregate was deleted on expiry
 * (expiry_races.h).
 *
 * Unsetting a counter does not remove a grant from its pool, so a counter that is created again would inherit the
 * grant. Only one designated region, the aggregate's keeper (node/core/peers/keepers.h), can draw from the pool. Each
 * region measures how much a late write adds to each pool, and the one that is or becomes the keeper spends it. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_GRANTS_H
#define GS_NODE_CORE_STATE_EXPIRY_GRANTS_H

#include <globalstate/delta.h>

struct gs_cell;
struct gs_core;

/* The amounts that grants added to an aggregate's bounded counters after it was deleted on expiry. A zeroed struct is
 * empty. */
struct gs_late_grants {
    struct gs_arena arena;
    struct gs_late_grant *items; /* in the arena */
    uint64_t until_mono_ms;      /* when they are left to another keeper, or 0 before one is known */
    uint32_t count, capacity;
    uint32_t measured; /* the index of the first item that belongs to the delta being applied */
};

/* Measures how much a delta grants to the bounded counters of an aggregate that was already deleted on expiry. Call
 * gs_late_grants_before, apply the delta, and call gs_late_grants_after. Both return 0 or GS_ENOMEM. */
int gs_late_grants_before(struct gs_late_grants *grants, const struct gs_cell *cell, const struct gs_delta *delta);
int gs_late_grants_after(struct gs_late_grants *grants, const struct gs_cell *cell);
/* Adds the pools that remain after this region has deleted its own late writes. Returns 0 or GS_ENOMEM. */
int gs_late_grants_add_pools(struct gs_late_grants *grants, const struct gs_cell *cell);
/* Cancels the grants that arrived after the aggregate expired, by spending their amounts in gs.rights.spent events.
 * Keeps them while no region may draw, and for some seconds if another one may, because that role can move. Skips
 * amounts that are already spent. A keeper must have the aggregate in memory. Returns 0, GS_EBUSY (call again after the
 * next commit), or a fatal error. */
int gs_late_grants_spend(struct gs_core *core, struct gs_late_grants *grants, const struct gs_cell *cell);
/* Drops the amounts that a keeper has spent with this delta, which belongs to an expiry or to gs.rights.spent. For a
 * late write, drops those that it draws, because its region then discards them as its own rights. */
void gs_late_grants_note_spent(struct gs_late_grants *grants, const struct gs_delta *delta, bool is_late);
/* Removes all items. The struct can be used again. */
void gs_late_grants_clear(struct gs_late_grants *grants);

#endif
