#include "node/core/rules/own_entries.h"

#include "gossip/actor.h"
#include "node/base/items.h"
#include "node/core/rules/access.h"
#include "node/model/actor.h"
#include "node/model/op_properties.h"
#include "node/model/paths.h"

#include <globalstate/fields.h>
#include <globalstate/growth.h>
#include <globalstate/json.h>
#include <globalstate/traits.h>

enum { VALUE_BYTES_MAX = 256 /* under a player's key */, SHARED_ENTRIES_MIN = 64 };

struct joining {
    const struct gs_rules *rules;
    const struct gs_aggregate *aggregate;
    struct gs_player_names player;
    size_t added; /* the bytes that the changes so far add under the player's keys */
};

static bool begins_with(const struct joining *joining, const struct gs_path *pattern, const struct gs_path *path) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path stored = gs_access_resolve(&joining->rules->schema, joining->aggregate, pattern, names);
    return gs_path_contains(path, &stored);
}

/* A player may be able to create many small collections, but not many that are large or that the schema names. */
static bool is_shared(const struct joining *joining, const struct gs_path *collection) {
    const struct gs_rules *rules = joining->rules;
    bool found = collection->depth == 0;
    for (uint32_t i = 0; i < rules->access.write_count && !found; i++) {
        found = begins_with(joining, &rules->access.writes[i].path, collection);
    }
    for (uint32_t i = 0; i < rules->schema.count && !found; i++) {
        found = begins_with(joining, &rules->schema.fields[i].path, collection);
    }
    return found || gs_aggregate_count_entries(joining->aggregate, collection) >= SHARED_ENTRIES_MIN;
}

static bool is_own_member(const struct joining *joining, const struct gs_change *change) {
    struct gs_slice name = gs_change_type(change) == GS_TYPE_LEADERBOARD ? change->member : (struct gs_slice){0};
    if (gs_op_has(change->kind, GS_OPS_NAMES_ELEMENT) && gs_value_kind(change->value) == GS_KIND_STR) {
        name = gs_item_text(change->value);
    }
    return gs_player_has_name(&joining->player, name) && is_shared(joining, &change->path);
}

/* Other types can hold much more than their value shows, such as tombstones. */
static bool is_plain(int type) {
    return type == GS_TYPE_MAP || type == GS_TYPE_REGISTER || type == GS_TYPE_COUNTER || type == GS_TYPE_MAX ||
           type == GS_TYPE_MIN || type == GS_TYPE_FLAG_EW || type == GS_TYPE_FLAG_DW;
}

static bool fits_own_key(struct joining *joining, const struct gs_change *change) {
    struct gs_path path = {.names = change->path.names};
    while (path.depth < change->path.depth && !gs_player_has_name(&joining->player, path.names[path.depth])) {
        path.depth++;
    }
    if (path.depth == change->path.depth || !is_plain(gs_change_type(change)) || !is_shared(joining, &path)) {
        return false;
    }
    path.depth++;
    joining->added += change->value.length;
    for (uint32_t i = path.depth; i < change->path.depth; i++) {
        joining->added += path.names[i].length + 1;
    }
    struct gs_buffer value = {0};
    (void)gs_aggregate_field(joining->aggregate, &path, &value);
    const bool fits = value.length + joining->added <= VALUE_BYTES_MAX;
    gs_buffer_close(&value);
    return fits;
}

bool gs_own_entries_cover(const struct gs_rules *rules, struct gs_slice actor, const struct gs_aggregate *aggregate,
                          const struct gs_delta *delta) {
    const size_t prefix = sizeof GS_PLAYER_PREFIX - 1;
    if (!gs_actor_is_player(actor)) {
        return false;
    }
    struct joining joining = {.rules = rules,
                              .aggregate = aggregate,
                              .player = gs_player_from_sub(gs_slice_make(actor.bytes + prefix, actor.length - prefix))};
    struct gs_delta one = *delta;
    bool covers = true;
    one.count = 1;
    for (uint32_t i = 0; i < delta->count && covers; i++) {
        struct gs_growth growth;
        one.changes = &delta->changes[i];
        gs_growth_estimate(aggregate, &one, &growth);
        covers = growth.added == 0 || is_own_member(&joining, one.changes) || fits_own_key(&joining, one.changes);
    }
    return covers;
}
