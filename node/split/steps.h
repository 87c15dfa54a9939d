/* The steps of a split. Each is idempotent, also after a kill, and leaves the store's new state in `region->state`.
 * Names must be valid (gs_split_name_valid). region.h describes the errors. */
#ifndef GS_NODE_SPLIT_STEPS_H
#define GS_NODE_SPLIT_STEPS_H

#include "node/split/region.h"

/* Seals the store for a split into `count` shards. If `name` is NULL, an unsealed store gets a random name. A
 * repetition replaces sealed files that are damaged. */
int gs_split_seal(struct gs_split_region *region, uint32_t count, const char *name, struct gs_problem *problem);

/* Makes a sealed store, or a successor to which no node has written, the successor `shard`. */
int gs_split_become(struct gs_split_region *region, struct gs_shard shard, const char *name,
                    struct gs_problem *problem);

/* Cancels the split of a sealed store, or of a copy of one. */
int gs_split_unseal(struct gs_split_region *region, struct gs_problem *problem);

/* Changes the name of the split that created a successor, so that it replicates with the regions that use `name`. */
int gs_split_rename(struct gs_split_region *region, const char *name, struct gs_problem *problem);

#endif
