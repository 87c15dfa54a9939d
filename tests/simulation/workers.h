/* The workers of a run with suspensions (suspensions.h). Each region has one, whose subscription has `"storedIn":2`. It
 * receives every event that the core releases for it (node/core/waits/copies.h), and deduplicates by the event's id.
 * The workers only observe, so a seed has the same history with and without them.
 *
 *   paid-once  Two regions had stored each event when a worker received it. Each such event is in the final log under
 *              the same id, and each worker finally receives that whole log. The checks "once" and "fired-once" find
 *              every call and timer there once, so a worker acts once for each that counts, and for no other. */
#ifndef GS_TESTS_SIMULATION_WORKERS_H
#define GS_TESTS_SIMULATION_WORKERS_H

#include "tests/simulation/world.h"

/* Gives the worker of each running node the events that have been released since the last call. */
void sim_workers_take(struct sim_world *world);
/* Performs the final check, for which it lets time pass. All nodes must be running and agree. */
void sim_workers_check(struct sim_world *world);

#endif
