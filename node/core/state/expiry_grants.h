/* Late grants to the bounded counters of an expired aggregate (expiry_races.h).
 *
 * An unset does not take a grant back, and only the aggregate's keeper can draw it (node/core/peers/keepers.h). If the
 * counter has been created again, it would inherit the grant. So the keeper measures how much a late write adds to each
 * pool, and spends that amount. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_GRANTS_H
#define GS_NODE_CORE_STATE_EXPIRY_GRANTS_H

#include <globalstate/delta.h>

struct gs_cell;
struct gs_core;

/* The measured late grants of one aggregate. A zeroed struct is empty. */
struct gs_late_grants {
    struct gs_arena arena;
    struct gs_late_grant *items; /* in the arena */
    uint32_t count, capacity;
    uint32_t measured; /* the items from here on belong to the delta that is being applied */
};

/* Before and after a late delta is applied to the cell. 0 or GS_ENOMEM. */
int gs_late_grants_before(struct gs_late_grants *grants, const struct gs_cell *cell, const struct gs_delta *delta);
int gs_late_grants_after(struct gs_late_grants *grants, const struct gs_cell *cell);
/* Spends what was measured, by events of type gs.rights.spent; the cell's state is in memory. An amount that has been
 * spent otherwise is skipped. 0; GS_EBUSY: call again when the open group is stored; else a failure of the core. */
int gs_late_grants_spend(struct gs_core *core, struct gs_late_grants *grants, const struct gs_cell *cell);
/* Removes all items. The struct can be used again. */
void gs_late_grants_clear(struct gs_late_grants *grants);

#endif
