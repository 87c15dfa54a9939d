/* The law of GS_FENCE_AFTER, in a run with suspensions (suspensions.h). It rests on the state of the simulated links
 * and processes, and not on the pongs that a core has counted.
 *
 *   stopped  A region that no response could reach for its period acknowledges no new write that needs a home or
 * spends. spared   A region is not isolated while a running peer has been connected to it for most of that period,
 * whatever the state of the stores and of the other links. */
#ifndef GS_TESTS_SIMULATION_ISOLATION_CHECKS_H
#define GS_TESTS_SIMULATION_ISOLATION_CHECKS_H

#include "tests/simulation/world.h"

/* A zeroed record is valid. */
struct sim_contacts {
    struct {
        uint64_t link, since_ms; /* the link has worked in both directions since then; 0: it does not work */
    } pairs[SIM_SUSPENSION_NODES][SIM_SUSPENSION_NODES];
    uint64_t certain_ms[SIM_SUSPENSION_NODES];  /* when each node was last sure to receive responses */
    uint64_t possible_ms[SIM_SUSPENSION_NODES]; /* when it could last receive one, or needed none */
};

/* Updates the record, and performs the check "spared". Call it at least every 50 ms. */
void sim_isolation_watch(struct sim_world *world);
/* Performs the check "stopped" on the response to a write that needs a home or spends. */
void sim_check_stopped(struct sim_world *world, uint32_t node, uint64_t sent_ms, bool is_acknowledged);

#endif
