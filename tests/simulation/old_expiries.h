/* Writes the events of an expiry that only releases up to 0.8 wrote, so that their readers stay under test. A program
 * that uses this file links with --wrap=gs_write_own. */
#ifndef GS_TESTS_SIMULATION_OLD_EXPIRIES_H
#define GS_TESTS_SIMULATION_OLD_EXPIRIES_H

#include "tests/simulation/world.h"

/* From now on, the announcements of this aggregate type are gs.expired events. NULL selects no type. */
void sim_old_expiries_report(const char *type);
/* Deletes a session in memory at once, with an event of this type. */
void sim_old_expiry_delete(struct sim_world *world, uint32_t node, const char *id, const char *event_type);

#endif
