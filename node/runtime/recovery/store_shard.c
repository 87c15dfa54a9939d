#include "node/runtime/recovery/store_shard.h"

#include "node/model/shard_cluster.h"
#include "node/runtime/recovery/store_cluster.h"

static int fail(const struct gs_store *store, int error, struct gs_problem *problem) {
    return gs_problem_set(problem, error, "DATABASE_URL", "cannot read or record the store's shard: %s",
                          store->trouble[0] != '\0' ? store->trouble : gs_error_message(error));
}

static int bind_unsplit(struct gs_store *store, const char *cluster_name, struct gs_shard configured,
                        struct gs_problem *problem) {
    struct gs_shard stored = configured;
    gs_cluster cluster;
    if (store->methods->read_shard == NULL) {
        return 0;
    }
    int error = store->methods->read_shard(store, &stored);
    if (error == GS_ECORRUPT) {
        return 0; /* the cluster id in the log still keeps the shards apart */
    }
    if (error != GS_ENOTFOUND) {
        return error != 0 ? fail(store, error, problem) : gs_shard_check_store(stored, configured, problem);
    }
    error = gs_store_cluster_read(store, &cluster);
    if (error == GS_ECORRUPT || (error == 0 && !gs_shard_of_cluster(cluster_name, &cluster, &stored))) {
        return 0; /* the recovery repairs a damaged log, and the caller rejects the log of another cluster */
    }
    error = error == GS_ENOTFOUND ? 0 : error;
    if (error == 0 && gs_shard_check_store(stored, configured, problem) != 0) {
        return GS_ECLUSTER;
    }
    error = error != 0 ? error : store->methods->write_shard(store, configured);
    return error != 0 ? fail(store, error, problem) : 0;
}

static int join_split(struct gs_store *store, const struct gs_split_state *split, struct gs_problem *problem) {
    if (store->stored > 0) {
        return gs_problem_set(
            problem, GS_ECLUSTER, "GS_SHARD",
            "GS_SPLIT is only for an empty region, but this store has data from before or outside the "
            "split; if the region was left out, run globalstate split --seal and --become; otherwise "
            "use an empty store and data directory");
    }
    const int error = store->methods->split != NULL ? store->methods->split->write(store, split) : 0;
    return error != 0 ? fail(store, error, problem) : 0;
}

static int bind_shard(struct gs_store *store, const char *cluster_name, const struct gs_shard_settings *settings,
                      struct gs_split_state *ret_split, struct gs_problem *problem) {
    const struct gs_split_state configured = {.lineage = settings->lineage, .shard = settings->shard};
    struct gs_split_state split;
    int error = gs_split_read(store, &split);
    if (error == GS_ECORRUPT) {
        *ret_split = configured; /* a successor's log is then rejected unless GS_SPLIT replaces the row */
        return 0;
    }
    error = error != 0 ? fail(store, error, problem) : gs_shard_settings_check(&split, settings, problem);
    if (error == 0 && !gs_lineage_is_successor(&split.lineage)) {
        split = configured;
        error = gs_lineage_is_successor(&split.lineage) ? join_split(store, &split, problem)
                                                        : bind_unsplit(store, cluster_name, split.shard, problem);
    }
    if (error == 0) {
        *ret_split = split;
    }
    return error;
}

int gs_store_shard_bind(struct gs_store *store, const char *cluster_name, const struct gs_shard_settings *settings,
                        struct gs_split_state *ret_split, struct gs_problem *problem) {
    struct gs_split_state split = {.stage = GS_SPLIT_NONE};
    int error = bind_shard(store, cluster_name, settings, &split, problem);
    const gs_cluster expected = gs_shard_log_cluster(cluster_name, settings->shard, &split.lineage);
    error = error != 0 ? error : gs_store_cluster_check(store, cluster_name, &expected, problem);
    if (error == 0) {
        *ret_split = split;
    }
    return error;
}
