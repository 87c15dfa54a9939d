/* Follows a lobby (lobbies.h) through a node's log as a warehouse and a worker would, with the product's own code.
 *
 * - A copy applies the published operations, and must equal the state whenever that is visible or deleted. The fields
 *   whose concurrent operations depend on their order count only as present or absent.
 * - After each record, a worker asks for every announcement so far. It must get none while the lobby is alive, and at
 *   least one report of its end, with which it must be able to read the final state.
 *
 * The worker needs a complete log. The copy begins at the oldest retained state, but omits worlds with a snapshot. */
#ifndef GS_TESTS_SIMULATION_EXPIRY_OBSERVERS_H
#define GS_TESTS_SIMULATION_EXPIRY_OBSERVERS_H

#include "tests/simulation/lobbies.h"

/* `twin` is the twin's final state, or empty if accepted writes may rightly be lost. Fails through sim_fail. */
void sim_observe_expiries(struct sim_world *world, uint32_t node, struct gs_slice type, const char *id,
                          struct gs_slice twin, uint64_t seen[SIM_SITUATIONS]);

#endif
