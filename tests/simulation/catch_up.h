/* With sim_plan.catches_up, each node fetches missed events from its peers at startup (node/core/identity/catch_up.h).
 *
 * The check "current" applies when a node stops fetching, after which it only imports discarded events. Its disk must
 * have all events in the first version vector from each peer. Every member region must have sent a version vector,
 * unless the wait for it has timed out, or the region was down and has not connected since the start. */
#ifndef GS_TESTS_SIMULATION_CATCH_UP_H
#define GS_TESTS_SIMULATION_CATCH_UP_H

#include "tests/simulation/world.h"

/* Checks that a node that has just become ready has caught up with its peers. Call it after each step of the node's
 * core. */
void sim_catch_up_check(struct sim_world *world, struct sim_node *node, const struct gs_core_event *event);

#endif
