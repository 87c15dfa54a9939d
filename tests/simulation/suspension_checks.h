/* The safety checks of a run with suspensions (suspensions.h), in addition to those of checks.h and homes_model.c.
 *
 *   fence          Once a suspension holds at any node, a region that has declared a period acknowledges no write that
 *                  needs a home or spends, unless another region stores it. None of its actions rejects a call after
 *                  reading a type with homes.
 *   one-suspended  Of two suspensions of different regions, the end of one precedes the hold of the other.
 *   two-copies     A write that two regions have stored is in the final log, under its first origin and number.
 *   merged         A lost write that needs no home and spends nothing is in the final log once, as a new event.
 *   listed         Any other lost write is not in the final log, and its region lists it.
 *   fired-once     A timer that the final log sets has fired in it exactly once. */
#ifndef GS_TESTS_SIMULATION_SUSPENSION_CHECKS_H
#define GS_TESTS_SIMULATION_SUSPENSION_CHECKS_H

#include "tests/simulation/world.h"

/* True if the core's lease has lapsed at present. The clock of a frozen core is that of its last step. */
bool sim_is_fenced(const struct sim_world *world, const struct gs_core *core);
/* True if the node has declared no period, and another node is closing its incarnation `life` in a suspension. The node
 * then uses homes and rights that are no longer its own. */
bool sim_is_suspended_without_fence(const struct sim_world *world, uint32_t node, const gs_origin *life);
/* Call when the node acknowledges a write that needs a home or spends. */
void sim_check_fence(struct sim_world *world, uint32_t node, const struct gs_write_result *result);
/* True if the node's log has a firing of the timer that the request set. */
bool sim_alarm_has_fired(struct sim_world *world, uint32_t node, uint32_t request);
/* Runs the other checks. All nodes must be running and agree, and all timers must have been due. */
void sim_check_suspensions(struct sim_world *world);
/* True if the log of the first running node shows that a suspension of the node has held. */
bool sim_was_suspended(const struct sim_world *world, uint32_t node);

#endif
