/* Worlds in which clients of all nodes write a few aggregates with tight rules, and every node runs the product's judge
 * (node/verdicts). verdicts.c has the clients and the judges, verdicts_model.c what must be true at the end. */
#ifndef GS_TESTS_SIMULATION_VERDICTS_H
#define GS_TESTS_SIMULATION_VERDICTS_H

#include "tests/simulation/world.h"

#define SIM_BAG "bag"   /* breaches are compensated */
#define SIM_PILE "pile" /* breaches are flagged */

/* Both types have /items, /gold and /xp; bags also have an immutable /owner. */
enum {
    SIM_RULED_IDS = 4,    /* aggregates of each type, named by a digit */
    SIM_SET_SIZE = 2,     /* maxSize of the set /items */
    SIM_GOLD_MAX = 10,    /* max of the counter /gold, whose min is 0 */
    SIM_XP_MAX = 12,      /* maxGain of the counter /xp in a day */
    SIM_ITEM_NAMES = 1024 /* items are integers below this, and each is added once */
};

/* SIM_VERDICTS: a client may write, and judges begin or continue their rounds. */
void sim_verdicts_act(struct sim_world *world);
/* True if the command was one of these worlds' own; then it is dealt with. */
bool sim_verdicts_answered(struct sim_world *world, const struct sim_node *node, const struct gs_command *command);
/* The node has recovered `core`, which is not started yet. */
void sim_verdicts_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core);
void sim_verdicts_crashed(struct sim_world *world, const struct sim_node *node);
/* At the end: waits until the judges are idle, then compares verdicts and states with the model. */
void sim_verdicts_check(struct sim_world *world);
void sim_verdicts_close(struct sim_world *world);

/* verdicts_model.c: the comparison, over the log that all nodes share. `are_idle`: no judge waits for anything. */
void sim_verdicts_compare(struct sim_world *world, bool are_idle);

#endif
