/* A migration calls an action once for each aggregate of a type. Each call uses a `once` name in the aggregate
 * `args.id`, in the same event as its changes, so the record lasts, replicates and rolls back with them.
 *
 * Both functions do nothing for other calls, and return as those of run.h do. */
#ifndef GS_NODE_CORE_ACTIONS_MIGRATION_H
#define GS_NODE_CORE_ACTIONS_MIGRATION_H

#include "node/core/actions/run.h"

/* Precedes the function. Sets the call's `is_skipped` if the name is used, or the aggregate does not exist. */
int gs_migration_look_up(struct gs_action_run *run, struct gs_problem *problem);
/* Follows all other operations. Uses the name, unless the call is a dry run, deletes the aggregate, or has the result
 * {"again":true}. */
int gs_migration_record(struct gs_action_run *run, struct gs_problem *problem);

#endif
