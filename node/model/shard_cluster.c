#include "node/model/shard_cluster.h"

#include <string.h>

_Static_assert(GS_CLUSTER_SIZE == 16, "a cluster id is the result of gs_hash16");

gs_cluster gs_shard_cluster(const char *name, struct gs_shard shard) {
    const gs_cluster unsharded = gs_cluster_from_name(name);
    const uint8_t numbers[2] = {(uint8_t)shard.index, (uint8_t)shard.count};
    gs_cluster cluster = unsharded;
    if (shard.count != 0) {
        gs_hash16("gs-shard-v1", unsharded.bytes, sizeof unsharded.bytes, numbers, sizeof numbers, cluster.bytes);
    }
    return cluster;
}

gs_cluster gs_shard_log_cluster(const char *name, struct gs_shard shard, const struct gs_lineage *lineage) {
    return gs_shard_cluster(name, gs_lineage_is_successor(lineage) ? lineage->root : shard);
}

gs_cluster gs_shard_own_cluster(const char *name, struct gs_shard shard, const struct gs_lineage *lineage) {
    const gs_cluster ids[] = {gs_shard_cluster(name, shard), gs_shard_cluster(name, lineage->root)};
    gs_cluster cluster = ids[0];
    if (gs_lineage_is_successor(lineage)) {
        gs_hash16("gs-split-v1", ids, sizeof ids, lineage->name, strlen(lineage->name), cluster.bytes);
    }
    return cluster;
}

bool gs_shard_of_cluster(const char *name, const gs_cluster *cluster, struct gs_shard *ret_shard) {
    for (struct gs_shard shard = {0}; shard.count <= GS_SHARDS_MAX;) {
        const gs_cluster candidate = gs_shard_cluster(name, shard);
        if (memcmp(candidate.bytes, cluster->bytes, sizeof candidate.bytes) == 0) {
            *ret_shard = shard;
            return true;
        }
        if (++shard.index >= shard.count) {
            shard = (struct gs_shard){.count = shard.count + 1};
        }
    }
    return false;
}

int gs_shard_check_store(struct gs_shard stored, struct gs_shard configured, struct gs_problem *problem) {
    char theirs[GS_SHARD_TEXT_SIZE];
    char ours[GS_SHARD_TEXT_SIZE];
    if (gs_shard_equal(stored, configured)) {
        return 0;
    }
    gs_shard_format(stored, theirs);
    gs_shard_format(configured, ours);
    if (gs_shard_descends(configured, stored)) {
        return gs_problem_set(problem, GS_ECLUSTER, "GS_SHARD",
                              "GS_SHARD is %s, but the store %s%s: it was not split, or is from before the split; use "
                              "globalstate split, a later backup, or an empty store with GS_SPLIT; or %s%s",
                              ours, stored.count == 0 ? "was created without GS_SHARD" : "belongs to shard ", theirs,
                              stored.count == 0 ? "unset GS_SHARD" : "set GS_SHARD=", theirs);
    }
    if (stored.count == 0) {
        return gs_problem_set(
            problem, GS_ECLUSTER, "GS_SHARD",
            "GS_SHARD is %s, but the store was created without GS_SHARD; unset GS_SHARD, or divide the "
            "store into two or more shards with globalstate split",
            ours);
    }
    return gs_problem_set(problem, GS_ECLUSTER, "GS_SHARD",
                          "GS_SHARD is %s, but the store belongs to shard %s; set GS_SHARD=%s, or use "
                          "another DATABASE_URL and GS_DATA_DIR",
                          configured.count != 0 ? ours : "not set", theirs, theirs);
}
