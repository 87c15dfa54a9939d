/* A store belongs to one shard, or to a deployment without shards, from its first use until it is split. */
#ifndef GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H
#define GS_NODE_RUNTIME_RECOVERY_STORE_SHARD_H

#include "node/runtime/recovery/shard_settings.h"
#include "node/store/store.h"

/* Checks that a node with these settings may serve the store, and records them if the store has none. If a store has
 * a log but no recorded shard, as in earlier releases, the log's cluster id determines its shard. Returns 0, an error
 * of the store, or GS_ECLUSTER with the field "GS_SHARD", which no retry can resolve. */
int gs_store_shard_bind(struct gs_store *store, const char *cluster_name, const struct gs_shard_settings *settings,
                        struct gs_split_state *ret_split, struct gs_problem *problem);

#endif
