/* The lock and the workers of test_expiry_law.c.
 *
 * Every region keeps trying to rent one *lock* for a moment, and leaves a deposit in it. Each region also has a worker
 * with default settings, which pays for every gs.expired event of the type SIM_THING that it receives. The workers
 * deduplicate by the event's id. Failures are reported through sim_fail. */
#ifndef GS_TESTS_SIMULATION_DEPOSITS_H
#define GS_TESTS_SIMULATION_DEPOSITS_H

#include "tests/simulation/world.h"

struct sim_deposits;

struct sim_deposits *sim_deposits_open(struct sim_world *world);
/* Sends a request for the lock to some running nodes, without waiting. */
void sim_deposits_play(struct sim_deposits *all);
/* Lets the workers take what their regions have released. */
void sim_deposits_poll(struct sim_deposits *all);
/* True if no request is open, the lock is deleted, and no worker waits for an event. */
bool sim_deposits_are_settled(struct sim_deposits *all);
/* Checks in a converged world that the workers have paid once for each expiry, and that the lock's expiries have
 * returned every deposit once. Returns the number of those expiries. */
uint32_t sim_deposits_check(struct sim_deposits *all);
/* Call it after the cores are freed. */
void sim_deposits_free(struct sim_deposits *all);

#endif
