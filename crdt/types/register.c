/* Register: any value but an object. A write supersedes the writes that its writer saw; writes that did not see each
 * other are all kept, and the last writer wins: the greatest (clock, origin, seq, index) is shown, the others are
 * reported as a conflict. Store: DotFun of (clock, value). */
#include "crdt/types/type.h"

#include <globalstate/json.h>

/* A register that is there was made by its first write. */
static struct gs_slice shown(const union gs_store *store) {
    return gs_entry_value(gs_store_fun_latest(&store->fun));
}

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    gs_buffer_append(out, shown(store).bytes, shown(store).length);
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    gs_json_write(shown(store), out);
}

static bool accept(gs_hlc clock, struct gs_slice value) {
    (void)clock;
    return gs_value_kind(value) != GS_KIND_MAP;
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_store_fun_decode(store, decoding, accept);
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    return gs_store_fun_apply(store, applying, applying->clock, applying->change->value);
}

/* Writing the value that is there already is a write: it says "this is the value, now". */
static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    (void)op;
    (void)writer;
    return gs_store_fun_resolve(store, arena, change);
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    bool same = store->fun.count > 0 && gs_value_same(shown(store), value);
    return same ? 0 : gs_op_list_push(list, GS_OP_SET, path, value);
}

static int set_kind(bool in_document) {
    (void)in_document;
    return GS_OP_SET;
}

static const uint8_t nil[] = {0xc0}; /* msgpack */
static const struct gs_op first = {.kind = GS_OP_SET, .value = {nil, sizeof(nil)}};

const struct gs_type_ops gs_type_register = {
    .name = "register",
    .traits = GS_TRAIT_ANY_VALUE | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_VALUE_RULE | GS_TRAIT_LIMIT_RULES,
    .first = &first,
    .set_kind = set_kind,
    .winner = gs_store_fun_latest,
    .rule = "last_writer_wins",
    GS_STORE_FUN_METHODS,
    .write_value = write_value,
    .write_json = write_json,
    .decode = decode,
    .apply = apply,
    .resolve = resolve,
    .diff = diff,
};

static bool is_register_value(struct gs_slice value) {
    return value.length > 0 && gs_value_kind(value) != GS_KIND_MAP;
}

/* Clients may set objects, which become maps. */
static int read_set(const struct gs_asked *asked, struct gs_op *op) {
    op->value = gs_asked_member(asked, "value");
    return 0;
}

static const struct gs_op_form form = {.needs = {"value"}, .read = read_set};

const struct gs_kind_info gs_kind_set = {
    .op = "set",
    .type = GS_TYPE_REGISTER,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .member = "value",
    .fits = is_register_value,
    .form = &form,
};
