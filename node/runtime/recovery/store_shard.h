/* A store belongs to one shard, or to a deployment without shards, from its first use on. */
#ifndef GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H
#define GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H

#include "node/store/store.h"

/* Compares the store's shard with the configured one, and records the latter if the store has none. A store that has a
 * log but no recorded shard, such as one of an earlier release, belongs to the shard whose cluster id its log has.
 * GS_ECLUSTER, or an error of the store. */
int gs_store_shard_bind(struct gs_store *store, const char *cluster_name, struct gs_shard configured,
                        struct gs_problem *problem);

#endif
