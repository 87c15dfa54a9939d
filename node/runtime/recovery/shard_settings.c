#include "node/runtime/recovery/shard_settings.h"

#include "node/model/split_setting.h"

#include <string.h>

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

int gs_shard_settings_check(const struct gs_split_state *split, const struct gs_shard_settings *settings,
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
