/* The state of the modules in volatile/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_VOLATILE_PRIVATE_H
#define GS_NODE_CORE_VOLATILE_PRIVATE_H

#include "node/core/volatile/volatile.h"

/* All volatile aggregates of this node, and the timers for their replication (volatile.h). */
struct gs_volatile {
    struct gs_table cells;
    struct gs_order listed; /* the cells whose aggregates exist */
    struct gs_volatile_cell *oldest, *newest;
    struct gs_volatile_cell **due; /* owned: a heap of the aggregates, by the time of their next expiry check */
    uint32_t due_capacity;
    /* The entries of just expired aggregates. They are freed in the core's next step, because its output still refers
     * to their names. */
    struct gs_volatile_cell *gone;
    uint64_t changes;
    size_t bytes;
    gs_hlc clock;             /* the clock of this node's newest volatile write */
    uint64_t send_mono_ms;    /* when the next messages leave; 0: nothing is to be sent */
    uint64_t look_mono_ms;    /* when to check next whether a live member has no direct link to this node */
    uint64_t reached_mono_ms; /* since when this node reaches all members; 0: it does not */
    bool lacks_link;
    uint64_t refused; /* the number of states from peers that were rejected */
};

/* Returns the clock up to which removals have settled (removals.h), or UINT64_MAX if there is no other region. */
gs_hlc gs_volatile_settled(const struct gs_core *core);
/* Gives `state` the aggregate that the delta makes of a copy, and may advance its clock. Returns 0 or GS_ETOOBIG. */
int gs_volatile_apply_copy(const struct gs_core *core, const struct gs_write_change *change,
                           const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                           struct gs_volatile_state *state);

#endif
