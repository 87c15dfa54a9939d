/* Simulation runs in which players receive and spend grants, and move between regions (node/core/peers/keepers.h,
 * node/core/home/follow.h, node/core/write/new_id.h). They have two checks:
 * - drawn: No node quarantines a batch for overspending a counter's pool, and no player has two homes.
 * - local-play: At the end, an isolated region can spend the grants of its players, and of a new player whose id it
 *   chooses. After reconnecting, every other region returns that id for the same idempotency key. */
#ifndef GS_TESTS_SIMULATION_GRANTS_H
#define GS_TESTS_SIMULATION_GRANTS_H

#include "tests/simulation/world.h"

/* Sends one random write for a player, such as a grant or a purchase, and schedules the next one. Does nothing after
 * the run's fault injection has stopped. */
void sim_grants_act(struct sim_world *world);
/* Records the result of a completed command and returns true, if the grants workload sent it. The caller frees the
 * command. */
bool sim_grants_answered(struct sim_world *world, const struct gs_command *command);
void sim_grants_crashed(struct sim_world *world, const struct sim_node *node);
/* Returns the reason why a region may still spend from a counter without a client's request, or NULL if none can. Pass
 * the result to sim_judges, to exempt a check in this case. */
const char *sim_grants_why_restless(const struct sim_world *world);
/* Checks that an isolated region can spend its players' grants. Call it at the end of a run, when all nodes have
 * converged. */
void sim_grants_check(struct sim_world *world);
void sim_grants_close(struct sim_world *world);

#endif
