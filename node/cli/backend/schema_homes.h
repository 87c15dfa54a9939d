/* Finds the types of a deployment whose homes cannot take effect, because a suspended region has to confirm them. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_HOMES_H
#define GS_NODE_CLI_BACKEND_SCHEMA_HOMES_H

#include "node/cli/backend/schema_client.h"

/* Prints a warning for each such type, and adds their number to `*warning_count`. On failure, it returns false and sets
 * the client's `error`. */
bool gs_schema_homes_check(struct gs_schema_client *client, const struct gs_schema_folder *folder,
                           uint32_t *warning_count);

#endif
