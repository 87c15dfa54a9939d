/* Compares the schemas of several shards. Each shard stores its own copy, so the copies can differ. */
#ifndef GS_NODE_CLI_SCHEMA_SHARDS_H
#define GS_NODE_CLI_SCHEMA_SHARDS_H

#include "node/cli/shards.h"

/* `lists[I]` is shard I's response to GET /schema, as a canonical value. Prints a line on stderr for each type whose
 * schema is not the same in all selected shards, and returns the number of those types. */
uint32_t gs_schema_shards_report(const struct gs_shards *shards, const struct gs_buffer *lists);

/* Compares two canonical schemas. An empty slice stands for a type without a schema. */
bool gs_schema_shards_equal(struct gs_slice a, struct gs_slice b);

#endif
