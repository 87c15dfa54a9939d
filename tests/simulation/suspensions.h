/* Runs with suspensions. Three to five regions go through one to three *episodes* while players play
 * (suspension_play.h). In an episode a region fails (outages.h), is suspended by the others or by an operator, and
 * returns. A second region may fail at any stage of that. suspension_checks.h has the safety checks; these check
 * progress:
 *
 *   failover  After a single failure, every other region serves the lost region's homes, rights, grants, share of new
 *             ids and timers within its period plus 5 s.
 *   returned  After all failures have ended, no suspension stays open, no region stays fenced, no batch stays
 *             quarantined, and all earlier incarnations are closed. */
#ifndef GS_TESTS_SIMULATION_SUSPENSIONS_H
#define GS_TESTS_SIMULATION_SUSPENSIONS_H

#include "tests/simulation/outages.h"

/* The stages of a region's suspension, as the log of any other running node shows them. */
enum sim_stage { SIM_UNSUSPECTED, SIM_PROPOSED, SIM_HELD, SIM_CLOSING, SIM_CLOSED, SIM_STAGES };

/* Replaces a drawn plan with one for suspensions. */
void sim_suspensions_plan(struct sim_plan *plan);
/* Performs the episodes of the seed in a world that has just been opened, and all checks that are specific to them. */
void sim_suspensions_run(struct sim_world *world);
/* Instead of those episodes, one region loses its disk, and another one fails before the closing. The check "failover"
 * then covers the homes and rights of both. Returns true if that has needed an operator's `force`. */
bool sim_suspensions_run_replacement(struct sim_world *world);
/* Prints what has happened, if the world has suspensions. */
void sim_suspensions_print(const struct sim_world *world);
/* Call it after the cores are freed. */
void sim_suspensions_close(struct sim_world *world);

/* The parts of a run, for scripted scenarios. In those, players and the operator act only when the scenario says so. */
/* Defines the game, and waits until the regions have declared their periods. */
void sim_suspensions_begin(struct sim_world *world);
void sim_suspensions_fail(struct sim_world *world, uint32_t node, enum sim_failure failure);
void sim_suspensions_recover(struct sim_world *world, uint32_t node, enum sim_return disk);
void sim_suspensions_pass(struct sim_world *world, uint64_t ms);
/* Sends an operator's request to suspend `target`, and returns its error or 0. */
int sim_suspensions_order(struct sim_world *world, uint32_t node, uint32_t target);
/* The same with `force`. */
int sim_suspensions_force(struct sim_world *world, uint32_t node, uint32_t target);
/* Lets time pass until the node's suspension has reached the stage. Returns false if that takes too long. */
bool sim_suspensions_await(struct sim_world *world, uint32_t node, enum sim_stage stage);
/* Ends all failures, and performs the check "returned" and the final safety checks. */
void sim_suspensions_finish(struct sim_world *world);

#endif
