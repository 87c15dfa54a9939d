/* Simulates drains (node/core/drain/drain.h). With `drains`, a simulated operator starts and ends drains of random
 * regions, and sometimes drains all at once. It often stops a drained region or replaces its disk. */
#ifndef GS_TESTS_SIMULATION_DRAINS_H
#define GS_TESTS_SIMULATION_DRAINS_H

#include "tests/simulation/world.h"

/* Sets a unique process id in `config`. Also chooses whether the new process ends an earlier drain, as after a restart,
 * or continues it, as after a standby's takeover. */
void sim_drains_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config);
/* Submits a request to start or end a drain to a running node, without waiting for completion. Sets `*ret_stage` to the
 * drain's progress. Returns 0, or the error with which the request was rejected. */
int sim_drain_request(struct sim_world *world, struct sim_node *node, const struct gs_drain_request *request,
                      enum gs_drain_stage *ret_stage);
/* Performs a random action: starts or ends a drain, or injects a fault during one. After the run's fault injection has
 * stopped, it only ends drains. */
void sim_drains_act(struct sim_world *world);
/* The check `one-actor`: no two running nodes may spend the rights of the same origin. */
void sim_drains_check(struct sim_world *world);
/* Returns true if no node has an open drain. */
bool sim_drains_done(const struct sim_world *world);

#endif
