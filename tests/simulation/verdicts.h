/* Simulation runs in which clients of all nodes write a few aggregates with tight rules, and every node runs the
 * product's rule validator (node/verdicts). verdicts.c has the clients and the validators, and verdicts_model.c checks
 * the final state. */
#ifndef GS_TESTS_SIMULATION_VERDICTS_H
#define GS_TESTS_SIMULATION_VERDICTS_H

#include "tests/simulation/world.h"

#define SIM_BAG "bag"   /* An aggregate type whose violating events are reverted. */
#define SIM_PILE "pile" /* An aggregate type whose violations are only recorded. */

/* The limits for the types SIM_BAG and SIM_PILE. Both have the fields /items, /gold and /xp, and SIM_BAG also has an
 * immutable /owner. */
enum {
    SIM_RULED_IDS = 4,    /* aggregates of each type, named by a digit */
    SIM_SET_SIZE = 2,     /* maxSize of the set /items */
    SIM_GOLD_MAX = 10,    /* max of the counter /gold, whose min is 0 */
    SIM_XP_MAX = 12,      /* maxGain of the counter /xp in a day */
    SIM_ITEM_NAMES = 1024 /* items are integers below this, and each is added once */
};

/* The number of compensations that may be pending. One run in four has a limit that it reaches. */
static inline uint32_t sim_compensations_max(const struct sim_world *world) {
    return world->plan.seed % 4 == 3 ? 1 + (uint32_t)(world->plan.seed / 4 % 12) : 100000;
}

/* Handles the simulator event SIM_VERDICTS: a client may write, and the nodes' rule validators continue their work. */
void sim_verdicts_act(struct sim_world *world);
/* Handles the completed command and returns true if this module has sent it. */
bool sim_verdicts_answered(struct sim_world *world, const struct sim_node *node, const struct gs_command *command);
/* Reloads the counters' recent gains, for the rule `maxGain`, from the node's log into `core`. Call it after recovering
 * the core and before starting it. */
void sim_verdicts_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core);
void sim_verdicts_crashed(struct sim_world *world, const struct sim_node *node);
/* Waits until the nodes agree and their validators are idle, or fails the run. */
void sim_verdicts_settle(struct sim_world *world);
/* Waits at the end of a run until the validators are idle, and then compares violations and states with the model. */
void sim_verdicts_check(struct sim_world *world);
void sim_verdicts_close(struct sim_world *world);

/* Compares the recorded violations and final states with a reference model, using the log that all nodes share.
 * `are_idle` means that no node's validator has work outstanding. */
void sim_verdicts_compare(struct sim_world *world, bool are_idle);

#endif
