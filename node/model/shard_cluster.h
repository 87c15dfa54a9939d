/* Each shard is a cluster of its own, whose id is derived from the settings GS_CLUSTER and GS_SHARD. The id is part of
 * every signed batch, every handshake between nodes, every Redis key, and the witness (the record with which a node
 * verifies that its disk is current). Shards therefore stay apart even if they have the same keys, trust file, Redis
 * server or witness directory.
 *
 * The successors of a split continue one log, so they all sign the id of the shard that began it. Everything else uses
 * an id of their own. */
#ifndef GS_NODE_MODEL_SHARD_CLUSTER_H
#define GS_NODE_MODEL_SHARD_CLUSTER_H

#include "gossip/identity.h"
#include "node/model/split.h"

#include <globalstate/error.h>

#define GS_CLUSTER_DEFAULT "globalstate" /* the name without GS_CLUSTER */

/* Returns the cluster id of a shard of the cluster `name`. Without shards, it is gs_cluster_from_name(name). */
gs_cluster gs_shard_cluster(const char *name, struct gs_shard shard);

/* Returns the cluster id that the shard's log signs. */
gs_cluster gs_shard_log_cluster(const char *name, struct gs_shard shard, const struct gs_lineage *lineage);

/* Returns the cluster id that no other shard has. It equals the log's id unless a split created the shard. It does
 * not depend on the predecessor, so regions that reach a shard through different splits can replicate. */
gs_cluster gs_shard_own_cluster(const char *name, struct gs_shard shard, const struct gs_lineage *lineage);

/* Finds the shard for which gs_shard_cluster(name, shard) equals `cluster`. `ret_shard->count` is 0 for a cluster
 * without shards. Returns false if the id was not derived from `name`. */
bool gs_shard_of_cluster(const char *name, const gs_cluster *cluster, struct gs_shard *ret_shard);

/* Returns 0 if the store belongs to the configured shard. Otherwise returns GS_ECLUSTER, with the remedy in
 * `problem`. */
int gs_shard_check_store(struct gs_shard stored, struct gs_shard configured, struct gs_problem *problem);

#endif
