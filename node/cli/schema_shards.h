/* Compares the schemas of several shards. Each shard stores its own copy, so the copies can differ. */
#ifndef GS_NODE_CLI_SCHEMA_SHARDS_H
#define GS_NODE_CLI_SCHEMA_SHARDS_H

#include "node/cli/shards.h"

/* Prints a line on stderr for each type whose schema differs among the selected shards, and returns the number of those
 * types. `lists[I]` is shard I's response to GET /schema, as canonical MessagePack. */
uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_buffer *lists);

/* True if two schemas in canonical MessagePack are equal. An empty slice stands for a type without a schema. */
bool gs_schema_shards_equal(struct gs_slice a, struct gs_slice b);

#endif
