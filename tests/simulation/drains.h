/* Drains (node/core/drain/drain.h) in the simulator. With `--drains`, an operator drains and recalls random regions,
 * sometimes all at once, and often stops a region afterward or exchanges its disk. */
#ifndef GS_TESTS_SIMULATION_DRAINS_H
#define GS_TESTS_SIMULATION_DRAINS_H

#include "tests/simulation/world.h"

/* Gives each process its identity, and decides whether it is a restart or stands for a standby's takeover. */
void sim_drains_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config);
/* One step of a request at a running node. Returns the code of its rejection, or 0. */
int sim_drain_request(struct sim_world *world, struct sim_node *node, const struct gs_drain_request *request,
                      enum gs_drain_stage *ret_stage);
/* The operator's next action. After the faults have ended, the operator only recalls. */
void sim_drains_act(struct sim_world *world);
/* The check `one-actor`: no two running nodes may spend the rights of the same origin. */
void sim_drains_check(struct sim_world *world);
/* Returns true if no node has an open drain. */
bool sim_drains_done(const struct sim_world *world);

#endif
