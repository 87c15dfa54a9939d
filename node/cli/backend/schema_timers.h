/* Finds the pending timers that a deployment would break. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TIMERS_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TIMERS_H

#include "node/cli/backend/schema_revision.h"

/* Names the first timers that each definition would break in the `errors` of `report`, or in its `warnings` for a
 * rollback or a forced deployment. It reads the timers only if a change can affect them. On failure, it returns false
 * and sets the client's `error`. */
bool gs_schema_timers_check(struct gs_schema_client *client, const struct gs_deployment *deployment,
                            struct gs_schema_folder *report);

#endif
