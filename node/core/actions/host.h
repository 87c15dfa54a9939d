/* The core's implementation of an action's `ctx`. */
#ifndef GS_NODE_CORE_ACTIONS_HOST_H
#define GS_NODE_CORE_ACTIONS_HOST_H

#include "node/core/actions/run.h"

/* Returns the callbacks, which borrow `run`. */
struct gs_script_host gs_action_host(struct gs_action_run *run);

#endif
