/* Simulation runs in which clients of all nodes write a few aggregates with tight rules, and every node runs the
 * product's rule validator (node/verdicts). verdicts.c has the clients and the validators, and verdicts_model.c checks
 * the final state. */
#ifndef GS_TESTS_SIMULATION_VERDICTS_H
#define GS_TESTS_SIMULATION_VERDICTS_H

#include "tests/simulation/world.h"

#define SIM_BAG "bag"   /* violations are compensated */
#define SIM_PILE "pile" /* violations are flagged */

/* Both types have /items, /gold and /xp; bags also have an immutable /owner. */
enum {
    SIM_RULED_IDS = 4,    /* aggregates of each type, named by a digit */
    SIM_SET_SIZE = 2,     /* maxSize of the set /items */
    SIM_GOLD_MAX = 10,    /* max of the counter /gold, whose min is 0 */
    SIM_XP_MAX = 12,      /* maxGain of the counter /xp in a day */
    SIM_ITEM_NAMES = 1024 /* items are integers below this, and each is added once */
};

/* Handles SIM_VERDICTS: a client may write, and validators begin or continue their rounds. */
void sim_verdicts_act(struct sim_world *world);
/* Handles the completed command and returns true if this module has sent it. */
bool sim_verdicts_answered(struct sim_world *world, const struct sim_node *node, const struct gs_command *command);
/* The node has recovered `core`, which is not started yet. */
void sim_verdicts_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core);
void sim_verdicts_crashed(struct sim_world *world, const struct sim_node *node);
/* Waits at the end of a run until the validators are idle, and then compares violations and states with the model. */
void sim_verdicts_check(struct sim_world *world);
void sim_verdicts_close(struct sim_world *world);

/* Compares the results with the model, using the log that all nodes share. `are_idle` means that no validator is
 * waiting. */
void sim_verdicts_compare(struct sim_world *world, bool are_idle);

#endif
