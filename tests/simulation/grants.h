/* Simulation runs in which players receive and spend grants, and move between regions (node/core/peers/keepers.h,
 * node/core/home/follow.h, node/core/write/new_id.h).
 *
 *   drawn       no node quarantines a batch for drawing too much, and no home record has two holders
 *   local-play  at the end, a region that is cut off from all others spends the grants of its players and of a player
 *               whose ID it chooses; every other region then returns that ID for the same idempotency key */
#ifndef GS_TESTS_SIMULATION_GRANTS_H
#define GS_TESTS_SIMULATION_GRANTS_H

#include "tests/simulation/world.h"

/* Makes one call and schedules the next, until the faults end. */
void sim_grants_act(struct sim_world *world);
/* Returns true if the command was one of these calls; the caller frees it. */
bool sim_grants_answered(struct sim_world *world, const struct gs_command *command);
void sim_grants_crashed(struct sim_world *world, const struct sim_node *node);
/* Why a region may spend although no client asks it to, or NULL. The text is an exemption for sim_judges. */
const char *sim_grants_why_restless(const struct sim_world *world);
/* Runs the final phase, when all nodes have converged. */
void sim_grants_check(struct sim_world *world);
void sim_grants_close(struct sim_world *world);

#endif
