/* Compares the schemas of several shards. Each shard stores its own copy, so the copies can differ. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_SHARDS_H
#define GS_NODE_CLI_BACKEND_SCHEMA_SHARDS_H

#include "node/cli/backend/schema_folder.h"
#include "node/cli/shards.h"

/* Prints a line on stderr for each type or action that differs among the selected shards, and returns their number.
 * `lists[I]` has the definitions of shard I. */
uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_schema_folder *lists);

#endif
