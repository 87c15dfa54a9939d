/* With sim_plan.catches_up, each node catches up after a start (node/core/identity/catch_up.h).
 *
 * The check "current": when a node becomes ready, its disk has all that each peer reported in its first version vector,
 * and every member has either reported or had its time to do so. */
#ifndef GS_TESTS_SIMULATION_CATCH_UP_H
#define GS_TESTS_SIMULATION_CATCH_UP_H

#include "tests/simulation/world.h"

/* Call this after each step of the node's core. */
void sim_catch_up_check(struct sim_world *world, struct sim_node *node, const struct gs_core_event *event);

#endif
