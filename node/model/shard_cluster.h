/* Each shard is a cluster of its own. Its cluster id is derived from GS_CLUSTER and GS_SHARD, and is part of every
 * signed batch, every handshake between nodes, every Redis key and the witness. Shards therefore stay
 * apart even if they have the same keys, trust file, Redis server or witness directory. */
#ifndef GS_NODE_MODEL_SHARD_CLUSTER_H
#define GS_NODE_MODEL_SHARD_CLUSTER_H

#include "gossip/identity.h"
#include "node/base/shard.h"

#include <globalstate/error.h>

/* The cluster id of a shard. Without shards, it is gs_cluster_from_name(name). */
gs_cluster gs_shard_cluster(const char *name, struct gs_shard shard);

/* Finds the shard, or the absence of shards, that has this cluster id. False if the id has another name. */
bool gs_shard_of_cluster(const char *name, const gs_cluster *cluster, struct gs_shard *ret_shard);

/* GS_ECLUSTER, with the remedy in `problem`, unless the store's shard is the configured one. */
int gs_shard_check_store(struct gs_shard stored, struct gs_shard configured, struct gs_problem *problem);

#endif
