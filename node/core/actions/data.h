/* `ctx.data`: shows the tables of the revision in force to an action. */
#ifndef GS_NODE_CORE_ACTIONS_DATA_H
#define GS_NODE_CORE_ACTIONS_DATA_H

#include "node/core/actions/run.h"

/* The callback `data` of gs_script_host, whose context is a struct gs_action_run. */
int gs_action_data(void *context, const struct gs_script_selection *selection,
                   const struct gs_script_source **ret_source, struct gs_problem *problem);

#endif
