/* The name and the floors of each check (tally.h). A floor is set clearly below the share of worlds that cover the
 * check in a long run: `simulate` prints that number in the column "worlds". */
#include "tests/simulation/tally.h"

/* The columns are the kinds of world: any, forks, found, snapshots, clocks, volatile, homes. */
const struct sim_floor sim_floors[SIM_CHECKS] = {
    [SIM_CHECK_IDENTITY] = {"identity", {90, 90, 90, 90, 90, 90, 80}},
    [SIM_CHECK_CHAIN] = {"chain", {90, 90, 90, 90, 90, 90, 90}},
    /* test_expiry.c has worlds and floors of its own. */
    [SIM_CHECK_EXPIRED_UNSEEN] = {"expired-unseen", {0}},
    [SIM_CHECK_EXPIRED_GONE] = {"expired-gone", {0}},
};
