/* Finds the pending timers that a deployment would break. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TIMERS_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TIMERS_H

#include "node/cli/backend/schema_revision.h"

/* Prints a warning for the first timers that each definition would break, and adds their number to `*warning_count`.
 * It reads the timers only if a change can affect them. On failure, it returns false and sets the client's `error`. */
bool gs_schema_timers_check(struct gs_schema_client *client, const struct gs_deployment *deployment,
                            uint32_t *warning_count);

#endif
