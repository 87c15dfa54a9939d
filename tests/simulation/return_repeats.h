/* Repeats the listed steps of a history as node/service/admin/lost_writes.c does: first all as a preview, and then all
 * without a confirmation. The world fails if a preview contradicts its result, or if a step is repeated although it
 * depended on the state of an aggregate that another region has changed since. */
#ifndef GS_TESTS_SIMULATION_RETURN_REPEATS_H
#define GS_TESTS_SIMULATION_RETURN_REPEATS_H

#include "tests/simulation/return_history.h"

struct sim_repeats {
    uint32_t repeated, held;
    char outcomes[4096]; /* "STEP OUTCOME, " for each listed step */
};

struct sim_repeats sim_repeat_listed(struct sim_world *world, const struct sim_history *history);

#endif
