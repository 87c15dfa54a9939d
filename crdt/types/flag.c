/* Flags: on or off, where every enable and disable supersedes those that its writer saw. Of an enable and a disable
 * that did not see each other, flag_ew lets the enable win and flag_dw the disable, and the field is reported as a
 * conflict. Store: DotFun of booleans. (antidote_crdt_flag_ew, antidote_crdt_flag_dw.) */
#include "crdt/types/type.h"

#include <globalstate/json.h>

static const uint8_t says_false = 0xc2; /* msgpack: false, true */
static const uint8_t says_true = 0xc3;

/* What `entry`, which may be NULL, says. */
static bool says(const struct gs_entry *entry) {
    return entry && entry->bytes[0] == says_true;
}

/* The latest that says `winner`, else the latest. NULL if there is none. */
static const struct gs_entry *find_winner(const struct gs_dot_fun *fun, bool winner) {
    const struct gs_entry *best = NULL;
    for (uint32_t i = 0; i < fun->count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(fun, i);
        bool better = !best || (says(entry) == says(best) ? entry->clock >= best->clock : says(entry) == winner);
        best = better ? entry : best;
    }
    return best;
}

static bool are_rivals(const struct gs_dot_fun *fun) {
    bool said[2] = {false, false};
    for (uint32_t i = 0; i < fun->count; i++) {
        said[says(gs_dot_fun_at(fun, i))] = true;
    }
    return said[0] && said[1];
}

static void write_value(const struct gs_entry *entry, struct gs_buffer *out) {
    gs_write_bool(out, says(entry));
}

static void write_json(const struct gs_entry *entry, struct gs_buffer *out) {
    gs_buffer_text(out, says(entry) ? "true" : "false");
}

static bool accept(gs_hlc clock, struct gs_slice value) {
    (void)clock;
    return gs_value_kind(value) == GS_KIND_BOOL;
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_store_fun_decode(store, decoding, accept);
}

static int apply(union gs_store *store, const struct gs_applying *applying, bool on) {
    return gs_store_fun_apply(store, applying, applying->clock, gs_slice_make(on ? &says_true : &says_false, 1));
}

/* Saying what is shown already is an op too: it counts against what is concurrent. */
static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    (void)op;
    (void)writer;
    return gs_store_fun_resolve(store, arena, change);
}

static int diff(const struct gs_entry *shown, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    if (gs_value_kind(value) != GS_KIND_BOOL) {
        return GS_ETYPE;
    }
    bool wanted = value.bytes[0] == says_true;
    if (wanted == says(shown)) {
        return 0;
    }
    return gs_op_list_push(list, wanted ? GS_OP_ENABLE : GS_OP_DISABLE, path, (struct gs_slice){0});
}

static const char *entry_op(const struct gs_entry *entry) {
    return says(entry) ? "enable" : "disable";
}

static const struct gs_entry *ew_winner(const struct gs_dot_fun *fun) {
    return find_winner(fun, true);
}

static void ew_write_value(const union gs_store *store, struct gs_buffer *out) {
    write_value(ew_winner(&store->fun), out);
}

static void ew_write_json(const union gs_store *store, struct gs_buffer *out) {
    write_json(ew_winner(&store->fun), out);
}

static int ew_apply(union gs_store *store, const struct gs_applying *applying) {
    return apply(store, applying, applying->change->kind == GS_OP_ENABLE);
}

static int ew_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                   struct gs_op_list *list) {
    return diff(ew_winner(&store->fun), path, value, list);
}

static const struct gs_op ew_first = {.kind = GS_OP_DISABLE};

const struct gs_type_ops gs_type_flag_ew = {
    .name = "flag_ew",
    .traits = GS_TRAIT_BOOLEAN | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE,
    .takes = "true or false",
    .first = &ew_first,
    .winner = ew_winner,
    .entry_op = entry_op,
    .rule = "enable_wins",
    .are_rivals = are_rivals,
    GS_STORE_FUN_METHODS,
    .write_value = ew_write_value,
    .write_json = ew_write_json,
    .decode = decode,
    .apply = ew_apply,
    .resolve = resolve,
    .diff = ew_diff,
};

const struct gs_kind_info gs_kind_enable = {
    .op = "enable", .type = GS_TYPE_FLAG_EW, .parts = GS_PART_DOTS, .form = &gs_form_plain};
const struct gs_kind_info gs_kind_disable = {
    .op = "disable", .type = GS_TYPE_FLAG_EW, .parts = GS_PART_DOTS, .form = &gs_form_plain};

static const struct gs_entry *dw_winner(const struct gs_dot_fun *fun) {
    return find_winner(fun, false);
}

static void dw_write_value(const union gs_store *store, struct gs_buffer *out) {
    write_value(dw_winner(&store->fun), out);
}

static void dw_write_json(const union gs_store *store, struct gs_buffer *out) {
    write_json(dw_winner(&store->fun), out);
}

static int dw_apply(union gs_store *store, const struct gs_applying *applying) {
    return apply(store, applying, applying->change->kind == GS_OP_ENABLE_DW);
}

static int dw_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                   struct gs_op_list *list) {
    return diff(dw_winner(&store->fun), path, value, list);
}

static const struct gs_op dw_first = {.kind = GS_OP_DISABLE_DW};

const struct gs_type_ops gs_type_flag_dw = {
    .name = "flag_dw",
    .traits = GS_TRAIT_BOOLEAN | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE,
    .takes = "true or false",
    .first = &dw_first,
    .winner = dw_winner,
    .entry_op = entry_op,
    .rule = "disable_wins",
    .are_rivals = are_rivals,
    GS_STORE_FUN_METHODS,
    .write_value = dw_write_value,
    .write_json = dw_write_json,
    .decode = decode,
    .apply = dw_apply,
    .resolve = resolve,
    .diff = dw_diff,
};

const struct gs_kind_info gs_kind_enable_dw = {.op = "enable", .type = GS_TYPE_FLAG_DW, .parts = GS_PART_DOTS};
const struct gs_kind_info gs_kind_disable_dw = {.op = "disable", .type = GS_TYPE_FLAG_DW, .parts = GS_PART_DOTS};
