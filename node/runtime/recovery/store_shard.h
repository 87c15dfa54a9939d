/* A store belongs to one shard, or to a deployment without shards, from its first use on. */
#ifndef GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H
#define GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H

#include "node/store/store.h"

/* Checks that the store belongs to the `configured` shard, and records that shard if the store has none. If a store has
 * a log but no recorded shard, as in earlier releases, the log's cluster id determines its shard. Returns 0,
 * GS_ECLUSTER if the shards differ, or an error of the store. */
int gs_store_shard_bind(struct gs_store *store, const char *cluster_name, struct gs_shard configured,
                        struct gs_problem *problem);

#endif
