/* Writes an aggregate of the type globalstate-probe through each region's public URL, reads it through the others, and
 * deletes it. */
#ifndef GS_NODE_CLI_DEPLOYMENT_PROBE_H
#define GS_NODE_CLI_DEPLOYMENT_PROBE_H

#include "node/cli/shards.h"

/* `regions` is that member of GET /doctor, from the current shard of `shards`. Writes elements of the array `findings`.
 */
void gs_probe_regions(const struct gs_shards *shards, struct gs_slice regions, struct gs_buffer *out);

#endif
