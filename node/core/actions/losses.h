/* Tells the sandbox whether input that looks like a mistake would lose data (node/script/mistakes.h). */
#ifndef GS_NODE_CORE_ACTIONS_LOSSES_H
#define GS_NODE_CORE_ACTIONS_LOSSES_H

#include "node/script/action.h"

/* These implement the callbacks of the same names in gs_script_host. `context` is the gs_action_run. */
int gs_action_has_field(void *context, const struct gs_script_target *name, struct gs_slice field, bool *ret_has,
                        struct gs_problem *problem);
int gs_action_set_loses_data(void *context, const struct gs_script_target *name, struct gs_slice array, uint32_t index,
                             bool *ret_loses, struct gs_problem *problem);

#endif
