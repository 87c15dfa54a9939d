#include "node/core/volatile/removals.h"

#include "gossip/identity.h"
#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/volatile/precedence.h"
#include "node/core/volatile/private.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

enum { WORD = GS_VOLATILE_REMOVAL_SIZE / 2 };

/* A list is its floor, followed by these in the order of their keys. It reflects every removal up to its floor. */
struct removal {
    uint8_t key[WORD]; /* a hash of the field and the player */
    uint8_t clock[WORD];
};

static gs_hlc load(const uint8_t bytes[WORD]) {
    gs_hlc clock = 0;
    for (int i = 0; i < WORD; i++) {
        clock = clock << 8 | bytes[i];
    }
    return clock;
}

static void store(gs_hlc clock, uint8_t ret_bytes[WORD]) {
    for (int i = WORD; i-- > 0; clock >>= 8) {
        ret_bytes[i] = (uint8_t)clock;
    }
}

static size_t count_of(struct gs_slice list) {
    return list.length / sizeof(struct removal);
}

static const struct removal *removal_at(struct gs_slice list, size_t index) {
    return (const struct removal *)(list.bytes + WORD) + index;
}

static int compare_keys(const void *a, const void *b) {
    return memcmp(a, b, WORD);
}

static int compare_clocks(const void *a, const void *b) {
    return memcmp(((const struct removal *)a)->clock, ((const struct removal *)b)->clock, WORD);
}

static const struct removal *find(struct gs_slice list, const struct removal *key) {
    return count_of(list) > 0 ? bsearch(key, removal_at(list, 0), count_of(list), sizeof *key, compare_keys) : nullptr;
}

/* True if `list` does not reflect the removal, which may be NULL. */
static bool lacks(struct gs_slice list, const struct removal *removal) {
    const struct removal *own = removal != nullptr ? find(list, removal) : nullptr;
    return removal != nullptr && (list.length == 0 || load(list.bytes) < load(removal->clock)) &&
           (own == nullptr || compare_clocks(own, removal) < 0);
}

static void begin_list(struct gs_slice earlier, struct gs_buffer *list) {
    gs_buffer_append(list, earlier.length > 0 ? earlier.bytes : (const uint8_t[WORD]){},
                     earlier.length > 0 ? earlier.length : WORD);
}

/* Sorts the list, and keeps each key's last removal above the floor. A full list raises its floor. */
static void finish_list(struct gs_buffer *list) {
    struct removal *all = (struct removal *)(list->bytes + WORD);
    const size_t count = count_of(gs_contents_of(list));
    size_t kept = 0;
    qsort(all, count, sizeof *all, compare_keys);
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && compare_keys(&all[kept - 1], &all[i]) == 0) {
            all[kept - 1] = compare_clocks(&all[kept - 1], &all[i]) < 0 ? all[i] : all[kept - 1];
        } else if (load(all[i].clock) > load(list->bytes)) {
            all[kept++] = all[i];
        }
    }
    list->length = WORD + (kept * sizeof *all);
    if (kept > GS_VOLATILE_REMOVALS_MAX) {
        qsort(all, kept, sizeof *all, compare_clocks);
        memcpy(list->bytes, all[kept - GS_VOLATILE_REMOVALS_MAX - 1].clock, WORD);
        finish_list(list);
    }
}

/* `player` is an encoded value, and `field` the encoded stored path. */
static struct removal make_removal(struct gs_slice field, struct gs_slice player, gs_hlc clock) {
    struct removal removal;
    uint8_t hash[16];
    gs_hash16("gs-removal-v1", player.bytes, player.length, field.bytes, field.length, hash);
    memcpy(removal.key, hash, WORD);
    store(clock, removal.clock);
    return removal;
}

/* A field of one aggregate that an access rule names. */
struct roster {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_path path;
    struct gs_buffer pointer, texts;
    struct gs_reader players;
};

/* Moves to the field with this index, or closes the roster and returns false if there is none. */
static bool open_roster(const struct gs_rules *rules, const struct gs_aggregate *aggregate, uint32_t index,
                        struct roster *roster) {
    const struct gs_path *field = aggregate != nullptr ? gs_access_field(&rules->access, index) : nullptr;
    gs_buffer_close(&roster->pointer);
    gs_buffer_close(&roster->texts);
    if (field != nullptr) {
        roster->path = gs_access_resolve(&rules->schema, aggregate, field, roster->names);
        gs_path_write(&roster->path, &roster->pointer);
        gs_aggregate_texts(aggregate, &roster->path, &roster->texts);
        gs_reader_init(&roster->players, roster->texts.bytes, roster->texts.length);
        roster->players.nodes_left = UINT32_MAX;
    }
    return field != nullptr;
}

/* Returns the list that would remove all players of the aggregate, which may be NULL. The caller closes it. */
static struct gs_buffer list_everybody(const struct gs_rules *rules, const struct gs_aggregate *aggregate,
                                       gs_hlc clock) {
    struct gs_buffer list = {};
    struct roster roster = {};
    begin_list((struct gs_slice){}, &list);
    for (uint32_t i = 0; open_roster(rules, aggregate, i, &roster); i++) {
        while (roster.players.at != roster.players.end) {
            const struct removal removal =
                make_removal(gs_contents_of(&roster.pointer), gs_skip_value(&roster.players), clock);
            gs_buffer_append(&list, &removal, sizeof removal);
        }
    }
    qsort(list.bytes + WORD, count_of(gs_contents_of(&list)), sizeof(struct removal), compare_keys);
    return list;
}

/* Appends the removals of `other` that `own` does not reflect. */
static void add_missing(struct gs_slice own, struct gs_slice other, struct gs_buffer *list) {
    for (size_t i = 0; i < count_of(other); i++) {
        if (lacks(own, removal_at(other, i))) {
            gs_buffer_append(list, removal_at(other, i), sizeof(struct removal));
        }
    }
}

void gs_removals_record(const struct gs_core *core, const struct gs_volatile_cell *cell,
                        const struct gs_volatile_state *state, bool may_remove, struct gs_buffer *out) {
    const struct gs_rules *rules = gs_rules_find(core, state->type);
    const struct gs_slice earlier = cell != nullptr ? gs_contents_of(&cell->removals) : (struct gs_slice){};
    GS_ASSERT(rules != nullptr && out->length == 0);
    begin_list(earlier, out);
    if (cell == nullptr && state->access_clock == 0) { /* a server adds these players after all earlier removals */
        store(state->clock, out->bytes);
    }
    const gs_hlc settled = may_remove || count_of(earlier) > 0 ? gs_volatile_settled(core) : 0;
    bool changes = false;
    for (size_t i = 0; i < count_of(earlier); i++) {
        const struct removal *removal = removal_at(earlier, i);
        if (load(removal->clock) > load(out->bytes) && load(removal->clock) <= settled) {
            memcpy(out->bytes, removal->clock, WORD);
            changes = true;
        }
    }
    if (may_remove && cell != nullptr && settled != UINT64_MAX && gs_forms_may_write(core, GS_FORM_ANSWERS)) {
        struct gs_buffer before = list_everybody(rules, cell->aggregate, state->clock);
        struct gs_buffer after = list_everybody(rules, state->aggregate, state->clock);
        add_missing(gs_contents_of(&after), gs_contents_of(&before), out);
        gs_buffer_close(&before);
        gs_buffer_close(&after);
        changes = true;
    }
    if (changes) {
        finish_list(out);
    }
}

bool gs_removals_are_missing(const struct gs_core *core, struct gs_slice type, struct gs_slice winning,
                             struct gs_slice losing) {
    bool found = false;
    for (size_t i = 0; i < count_of(losing) && !found; i++) {
        found = lacks(winning, removal_at(losing, i));
    }
    return found && gs_rules_find(core, type) != nullptr && gs_forms_may_write(core, GS_FORM_ANSWERS);
}

/* True if `other` has removed the player, and `own` does not reflect that. */
static bool is_removed(const struct roster *roster, struct gs_slice player, const struct gs_volatile_state *own,
                       const struct gs_volatile_state *other) {
    const struct removal key = make_removal(gs_contents_of(&roster->pointer), player, 0);
    return lacks(own->removals, find(other->removals, &key));
}

struct merging {
    const struct gs_volatile_state *winner, *loser;
    struct gs_arena arena;
    struct gs_buffer ops;
};

static void add_op(struct merging *merging, enum gs_op_kind kind, const struct gs_path *path, struct gs_slice value) {
    struct gs_op op = {.kind = kind, .leaves_rights = kind == GS_OP_UNSET};
    op.value = gs_slice_make(gs_arena_copy(&merging->arena, value.bytes, value.length), value.length);
    gs_path_copy(path, &merging->arena, &op.path);
    gs_buffer_append(&merging->ops, &op, sizeof op);
}

/* An array loses the removed players. A single one gives way to the loser's value, such as a new owner. */
static void rewrite_register(struct merging *merging, const struct roster *roster) {
    struct gs_buffer value = {};
    struct gs_buffer kept = {};
    uint32_t count = 0;
    (void)gs_aggregate_field(merging->winner->aggregate, &roster->path, &value);
    const bool is_array = gs_value_kind(gs_contents_of(&value)) == GS_KIND_ARRAY;
    for (struct gs_items item = gs_items_of(gs_contents_of(&value)); is_array && gs_items_next(&item);) {
        if (!is_removed(roster, item.value, merging->winner, merging->loser)) {
            gs_buffer_append(&kept, item.value.bytes, item.value.length);
            count++;
        }
    }
    value.length = 0;
    if (is_array) {
        gs_write_array(&value, count);
        gs_buffer_append(&value, kept.bytes, kept.length);
    } else if (merging->loser->aggregate == nullptr ||
               gs_aggregate_field(merging->loser->aggregate, &roster->path, &value) != GS_TYPE_REGISTER ||
               gs_value_kind(gs_contents_of(&value)) == GS_KIND_ARRAY ||
               is_removed(roster, gs_contents_of(&value), merging->loser, merging->winner)) {
        value.length = 0;
    }
    add_op(merging, value.length > 0 ? GS_OP_SET : GS_OP_UNSET, &roster->path, gs_contents_of(&value));
    gs_buffer_close(&value);
    gs_buffer_close(&kept);
}

static void remove_players(struct merging *merging, struct roster *roster) {
    const int type = gs_aggregate_field(merging->winner->aggregate, &roster->path, nullptr);
    while (roster->players.at != roster->players.end) {
        const struct gs_slice player = gs_skip_value(&roster->players);
        if (!is_removed(roster, player, merging->winner, merging->loser)) {
            continue;
        }
        if (type == GS_TYPE_REGISTER) {
            rewrite_register(merging, roster);
            return;
        }
        struct gs_path entry = roster->path;
        if (type == GS_TYPE_MAP) {
            entry.names = memmove(roster->names, entry.names, entry.depth * sizeof *entry.names);
            roster->names[entry.depth++] = gs_item_text(player);
        }
        add_op(merging, type == GS_TYPE_MAP ? GS_OP_UNSET : GS_OP_REMOVE, &entry,
               type == GS_TYPE_MAP ? (struct gs_slice){} : player);
    }
}

void gs_removals_merge(struct gs_core *core, const struct gs_volatile_state *winner,
                       const struct gs_volatile_state *loser, struct gs_update *update) {
    const struct gs_rules *rules = gs_rules_find(core, winner->type);
    struct merging merging = {.winner = winner, .loser = loser};
    struct roster roster = {};
    struct gs_buffer list = {};
    GS_ASSERT(rules != nullptr);
    for (uint32_t i = 0; open_roster(rules, winner->aggregate, i, &roster); i++) {
        remove_players(&merging, &roster);
    }
    begin_list(winner->removals, &list);
    add_missing(winner->removals, loser->removals, &list);
    finish_list(&list);
    /* The least possible rank lets every later write of the winner's region win again. */
    struct gs_volatile_state merged = {
        .type = winner->type,
        .id = winner->id,
        .version = winner->version + 1,
        .clock = gs_hlc_next(gs_hlc_observe(winner->clock, loser->clock), 0),
        .origin = core->origins.self->origin,
        .access_clock = gs_volatile_access_clock(winner->access_clock, winner->clock),
        .left_ms = winner->left_ms,
        .removals = gs_contents_of(&list),
    };
    const struct gs_stamp stamp = {.origin = gs_volatile_writer, .seq = merged.clock, .clock = merged.clock};
    const struct gs_write_change change = {.aggregate_type = merged.type, .aggregate_id = merged.id};
    struct gs_delta delta;
    /* If the players cannot be removed, the merge is a deletion. */
    if (winner->aggregate != nullptr &&
        gs_aggregate_prepare(winner->aggregate, (const struct gs_op *)(void *)merging.ops.bytes,
                             (uint32_t)(merging.ops.length / sizeof(struct gs_op)), &stamp, "", &merging.arena, &delta,
                             nullptr) == 0) {
        (void)gs_volatile_apply_copy(core, &change, winner->aggregate, &delta, &merged);
    }
    gs_volatile_put(core, &merged, update);
    gs_buffer_close(&list);
    gs_buffer_close(&merging.ops);
    gs_arena_close(&merging.arena);
}
