/* Builds the write of a call from the changes that a run has collected. */
#ifndef GS_NODE_CORE_ACTIONS_PRODUCE_H
#define GS_NODE_CORE_ACTIONS_PRODUCE_H

#include "node/core/actions/run.h"

/* Sets the changes and the detached data of the call's write, unless the run changed nothing. Returns 0,
 * GS_ACTION_NEEDS_LOAD, or an error with its problem in `result`. */
int gs_action_produce_write(struct gs_action_run *run, struct gs_slice args, struct gs_write_result *result);
/* Validates that write as if this region held all homes and rights, and sets the call's `changes_json`. Returns 0, or
 * the error of the write with its details in `result`. */
int gs_action_preview_write(const struct gs_action_run *run, struct gs_write_result *result);

#endif
