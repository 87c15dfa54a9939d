#include "node/runtime/health/relatives.h"

#include "node/core/show/trouble_text.h"
#include "node/model/split_setting.h"

#include <stdio.h>
#include <string.h>

enum { LIFETIME_MS = 15000 /* three times the longest delay between two dials */ };

#define RUNBOOK "see docs/operations/runbook.md, \"A split went wrong\""

/* One side of a handshake. */
struct side {
    const char *region;
    struct gs_shard shard;
    struct gs_lineage lineage;
};

void gs_relatives_write_label(const struct gs_shard_settings *own, char ret_label[GS_FAMILY_LABEL_SIZE]) {
    char shard[GS_SHARD_TEXT_SIZE];
    char setting[GS_SPLIT_SETTING_SIZE];
    gs_shard_format(own->shard, shard);
    gs_split_setting_format(&own->lineage, setting);
    memset(ret_label, 0, GS_FAMILY_LABEL_SIZE);
    (void)snprintf(ret_label, GS_FAMILY_LABEL_SIZE, "%s %s", shard, setting);
}

static bool parse_label(const char *label, struct side *side) {
    const char *space = strchr(label, ' ');
    return space != NULL &&
           (space == label || gs_shard_parse(gs_slice_make(label, (size_t)(space - label)), &side->shard)) &&
           (space[1] == '\0' || gs_split_setting_parse(space + 1, &side->lineage));
}

/* True if no id belongs to both shards. */
static bool are_disjoint(struct gs_shard a, struct gs_shard b) {
    for (uint32_t divisor = 2; divisor <= a.count && divisor <= b.count; divisor++) {
        if (a.count % divisor == 0 && b.count % divisor == 0 && a.index % divisor != b.index % divisor) {
            return true;
        }
    }
    return false;
}

/* Returns true if `absent` has not taken part in the split that created `successor`. */
static bool explain_absence(const struct side *absent, const struct side *successor, struct gs_trouble *condition) {
    const struct gs_lineage *split = &successor->lineage;
    if (!gs_lineage_is_successor(split)) {
        return false;
    }
    if (gs_shard_descends(successor->shard, absent->shard) && absent->shard.count <= split->predecessor.count) {
        DETAIL(condition,
               "%s was left out of the split %s, or was restored from a backup from before it, and cannot replicate "
               "with %s",
               absent->region, split->name, successor->region);
        REMEDY(condition,
               "stop %s, run globalstate split --seal %u --split %s on its store, and continue with --become; " RUNBOOK,
               absent->region, successor->shard.count, split->name);
        return true;
    }
    if (!gs_lineage_is_successor(&absent->lineage) && gs_shard_equal(absent->shard, successor->shard)) {
        char setting[GS_SPLIT_SETTING_SIZE];
        gs_split_setting_format(split, setting);
        DETAIL(condition, "%s was started empty without GS_SPLIT, but the split %s created the shard of %s",
               absent->region, split->name, successor->region);
        REMEDY(condition, "restart %s with GS_SPLIT=%s; if it has accepted writes, " RUNBOOK, absent->region, setting);
        return true;
    }
    return false;
}

/* Returns false if there is no mistake, or if a split is not its cause. */
static bool explain(const struct side *own, const struct side *peer, bool is_configured, struct gs_trouble *condition) {
    const bool has_same_name = strcmp(own->lineage.name, peer->lineage.name) == 0;
    const bool is_disjoint = are_disjoint(own->shard, peer->shard);
    if (explain_absence(own, peer, condition) || explain_absence(peer, own, condition)) {
        return true;
    }
    if (is_disjoint && !is_configured) {
        return false; /* another shard now has the address that a peer once advertised */
    }
    if (!gs_lineage_is_successor(&own->lineage) && has_same_name) {
        return false;
    }
    REMEDY(condition, "keep the stores of both regions, and " RUNBOOK);
    if (has_same_name && own->shard.count != peer->shard.count) {
        DETAIL(condition, "%s was split into %u shards, but this region into %u", peer->region, peer->shard.count,
               own->shard.count);
    } else if (is_disjoint) {
        DETAIL(condition,
               "GS_SEEDS connects different shards after a split: the node of %s is shard %u/%u, but this one is shard "
               "%u/%u",
               peer->region, peer->shard.index, peer->shard.count, own->shard.index, own->shard.count);
        REMEDY(condition, "list only nodes of the same shard in GS_SEEDS; if a copy became the wrong shard, " RUNBOOK);
    } else if (!has_same_name) {
        DETAIL(condition, "%s was split under the name \"%s\", but this region under the name \"%s\"", peer->region,
               peer->lineage.name, own->lineage.name);
        REMEDY(condition,
               "keep all stores, and give one region the other's name with globalstate split --rename; " RUNBOOK);
    } else if (!gs_shard_equal(own->lineage.root, peer->lineage.root)) {
        DETAIL(condition,
               "%s and this region disagree on the shard that the first split divided, so one of them has a wrong "
               "GS_SPLIT",
               peer->region);
    } else {
        return false; /* the timelines differ */
    }
    return true;
}

void gs_relatives_add(struct gs_relatives *relatives, const struct gs_shard_settings *own,
                      const struct gs_relative *relative, uint64_t mono_ms) {
    const struct side self = {.region = "this region", .shard = own->shard, .lineage = own->lineage};
    struct side peer = {.region = relative->region};
    struct gs_mismatch mismatch = {.condition.code = "split_mismatch", .until_mono_ms = mono_ms + LIFETIME_MS};
    if (!parse_label(relative->label, &peer) || !explain(&self, &peer, relative->is_configured, &mismatch.condition)) {
        return;
    }
    memcpy(mismatch.condition.region, relative->region, sizeof mismatch.condition.region);
    struct gs_mismatch *slot = &relatives->mismatches[0];
    for (size_t i = 0; i < GS_RELATIVES_MAX; i++) {
        struct gs_mismatch *other = &relatives->mismatches[i];
        if (strcmp(other->condition.region, relative->region) == 0) {
            slot = other;
            break;
        }
        slot = other->until_mono_ms < slot->until_mono_ms ? other : slot;
    }
    *slot = mismatch;
}
