/* Checks the final successors of a split against the calls of the game (split_clients.h). The model uses neither the
 * product's placement nor its merge rules. Failures are reported through cmocka. */
#ifndef GS_TESTS_SIMULATION_SPLIT_MODEL_H
#define GS_TESTS_SIMULATION_SPLIT_MODEL_H

#include "tests/simulation/split_clients.h"

/* Numbers of checked cases. A call is *inherited* if a predecessor of the checked shard received it. */
struct sim_split_cases {
    uint64_t inherited_writes, new_writes;
    uint64_t divided_writes;               /* whose aggregates are now in two shards */
    uint64_t fired_timers, distant_timers; /* both inherited */
    uint64_t repeated_grants;
    uint64_t emptied_wallets;
    uint64_t inherited_erasures, foreign_erasures;
};

/* Zero-initialize it and set both pointers, which are borrowed. */
struct sim_split_model {
    struct sim_game *game;
    struct sim_split_cases *cases;
    /* Whether each call took effect, according to the first of its aggregates that was checked. */
    struct {
        bool is_known, is_applied;
    } effects[SIM_GAME_CALLS_MAX];
};

/* Checks a successor whose regions have converged, and in which all timers but the distant ones are overdue:
 * - Each region has the aggregates and timers of the shard's players, and no others.
 * - An acknowledged call took effect once, and a rejected one did not. Any other call took effect in all of its
 *   aggregates or in none, across shards.
 * - No turn was lost, which two homes would cause, and each timer took effect once.
 * - Each balance is the sum of its calls, with each grant counted once. One region can spend it, and no more.
 * - An erased aggregate is absent and rejects writes. */
void sim_split_model_check(struct sim_split_model *model, struct sim_world *world);

#endif
