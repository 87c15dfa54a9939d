/* Simulates checkpoint rows that are lost or outdated when a node starts. */
#ifndef GS_TESTS_SIMULATION_ROWS_H
#define GS_TESTS_SIMULATION_ROWS_H

#include "tests/simulation/world.h"

/* Selects the checkpoint rows to treat as lost. A zeroed struct selects none. The pointers are borrowed from the node's
 * disk. */
struct sim_row_damage {
    const struct gs_keep_state *state; /* the aggregate that has lost rows */
    uint32_t first_lost; /* The index of the first checkpoint from which on the damaged aggregate's rows are lost. */
    const struct gs_keep_entries *entries; /* A lost row of checkpointed idempotency keys, or NULL. */
};

/* Passes the undamaged checkpoint rows of the node's disk to a new core. */
void sim_keep_restore_rows(struct sim_world *world, const struct sim_node *node, struct gs_core *core,
                           const struct sim_row_damage *damage, bool states);

/* Repeats the node's recovery with one damaged row. The recovery must detect that, or arrive at the state of `whole`,
 * which has replayed the whole log. The disk and the run's random sequence stay unchanged. */
void sim_rows_check(struct sim_world *world, const struct sim_node *node, const struct gs_core *whole);

#endif
