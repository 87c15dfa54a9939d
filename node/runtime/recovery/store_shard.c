#include "node/runtime/recovery/store_shard.h"

#include "node/model/shard_cluster.h"
#include "node/model/split_setting.h"
#include "node/runtime/recovery/recovery.h"

#include <sodium.h>
#include <string.h>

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
    error = gs_recover_cluster(store, &cluster);
    const bool is_empty = error == 0 && sodium_is_zero(cluster.bytes, sizeof cluster.bytes) == 1;
    if (error == GS_ECORRUPT || (error == 0 && !is_empty && !gs_shard_of_cluster(cluster_name, &cluster, &stored))) {
        return 0; /* the recovery repairs a damaged log, and rejects the log of another cluster */
    }
    if (error == 0 && gs_shard_check_store(stored, configured, problem) != 0) {
        return GS_ECLUSTER;
    }
    error = error != 0 ? error : store->methods->write_shard(store, configured);
    return error != 0 ? fail(store, error, problem) : 0;
}

/* A region that joined the predecessor may still have that shard's value. */
static int check_setting(const struct gs_lineage *stored, const struct gs_lineage *configured,
                         struct gs_problem *problem) {
    char expected[GS_SPLIT_SETTING_SIZE];
    char actual[GS_SPLIT_SETTING_SIZE];
    gs_split_setting_format(stored, expected);
    gs_split_setting_format(configured, actual);
    if (actual[0] == '\0' || strcmp(actual, expected) == 0 || strcmp(configured->name, stored->predecessor_name) == 0) {
        return 0;
    }
    return gs_problem_set(
        problem, GS_ECLUSTER, "GS_SHARD",
        "GS_SPLIT contradicts the store, which belongs to the split %s; unset GS_SPLIT, or use an empty "
        "store and data directory",
        expected);
}

int gs_store_shard_check_split(const struct gs_split_state *split, const struct gs_shard_settings *settings,
                               struct gs_problem *problem) {
    char shard[GS_SHARD_TEXT_SIZE];
    char configured[GS_SHARD_TEXT_SIZE];
    gs_shard_format(split->shard, shard);
    gs_shard_format(settings->shard, configured);
    if (split->stage == GS_SPLIT_SEALED) {
        return gs_problem_set(
            problem, GS_ECLUSTER, "GS_SHARD",
            "the store is sealed for a split; run globalstate split --become J/%u --split %s, or, if no "
            "successor has started in any region, cancel with globalstate split --unseal",
            split->seal.count, split->seal.name);
    }
    if (split->stage == GS_SPLIT_BECOMING) {
        return gs_problem_set(
            problem, GS_ECLUSTER, "GS_SHARD",
            "the split of this sealed store was interrupted; repeat globalstate split --become %s --split %s", shard,
            split->seal.name);
    }
    if (!gs_lineage_is_successor(&split->lineage)) {
        return 0;
    }
    if (!gs_shard_equal(split->shard, settings->shard)) {
        return gs_problem_set(
            problem, GS_ECLUSTER, "GS_SHARD",
            "GS_SHARD is %s, but the store belongs to shard %s since the split %s; set GS_SHARD=%s, or %s",
            configured[0] != '\0' ? configured : "not set", shard, split->lineage.name, shard,
            split->stage == GS_SPLIT_READY ? "repeat globalstate split --become with the right shard"
                                           : "use another DATABASE_URL and GS_DATA_DIR");
    }
    return check_setting(&split->lineage, &settings->lineage, problem);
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

int gs_store_shard_bind(struct gs_store *store, const char *cluster_name, const struct gs_shard_settings *settings,
                        struct gs_split_state *ret_split, struct gs_problem *problem) {
    const struct gs_split_state configured = {.lineage = settings->lineage, .shard = settings->shard};
    struct gs_split_state split;
    int error = gs_split_read(store, &split);
    if (error == GS_ECORRUPT) {
        *ret_split = configured; /* the recovery rejects a successor's log unless GS_SPLIT replaces the row */
        return 0;
    }
    error = error != 0 ? fail(store, error, problem) : gs_store_shard_check_split(&split, settings, problem);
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
