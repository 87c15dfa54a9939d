/* Chains of procedures. An operator adds, drains, loses, retires, restores and restarts regions, rotates and revokes
 * keys, and cuts a link, each as the manual describes. The seed selects the sequence, among the steps whose documented
 * preconditions hold. No other fault occurs, so the run can check progress:
 *
 *   undisturbed  During and after each step, the other regions serve what the manual promises (chain_players.h).
 *   caught-up    After each step, all connected members are ready and have each other's events within a time limit.
 *   resumed      Each of them then serves again what the manual promises for the new state of the cluster.
 *   retired      From its first contact with a member, a retired region rejects every write.
 *   accounted    At the end, each acknowledged write is in the log, or a retired region lists it as lost. */
#ifndef GS_TESTS_SIMULATION_CHAIN_H
#define GS_TESTS_SIMULATION_CHAIN_H

#include "tests/simulation/world.h"

/* Replaces a drawn plan with that of a chain. Even seeds have retention. */
void sim_chain_plan(struct sim_plan *plan);
/* Performs the chain in a world that has just been opened. It increases `plan.nodes` for each added region. At the end,
 * all members are running and connected, and every retired region has returned. */
void sim_chain_run(struct sim_world *world);
/* Prints the steps that have begun, if the world has a chain. */
void sim_chain_print(const struct sim_world *world);
/* Call it after the cores are freed. */
void sim_chain_close(struct sim_world *world);

#endif
