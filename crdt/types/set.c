/* Set, add-wins: scalars, each kept alive by the dots of its adds. A remove takes away the adds that its writer saw, an
 * add supersedes them and brings its own dot; so an add wins over a concurrent remove, and nothing is ever a conflict.
 * Store: elements, each with a DotSet. (Optimized observed-remove set, Bieniusa et al. 2012.) */
#include "crdt/types/elements.h"

static void close_store(union gs_store *store, struct gs_memory *memory) {
    gs_elements_close(&store->elements, memory);
}

static bool is_empty(const union gs_store *store) {
    return gs_elements_is_empty(&store->elements);
}

static bool is_alive(const union gs_store *store) {
    return !is_empty(store);
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    return gs_elements_join(&store->elements, &other->elements, joining);
}

static void retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    gs_elements_retain(&store->elements, memory, seen);
}

static uint32_t count_entries(const union gs_store *store) {
    return gs_elements_count(&store->elements, NULL);
}

static bool find_entry(const union gs_store *store, struct gs_slice value, uint32_t *ret_place) {
    return gs_elements_place(&store->elements, NULL, value, ret_place);
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    gs_elements_write_entries(&store->elements, NULL, from, count, out);
}

static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    gs_elements_mark(&store->elements, NULL, place, out);
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    *ret_place = gs_elements_before(&store->elements, NULL, key);
    return true;
}

static const struct gs_type_entries places = {
    .count = count_entries, .find = find_entry, .write = write_entries, .mark = mark, .seek = seek};

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    gs_elements_write_value(&store->elements, NULL, out);
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    gs_elements_write_json(&store->elements, NULL, out);
}

static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    gs_elements_encode(&store->elements, encoding);
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_elements_decode(&store->elements, decoding);
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    int error = change->kind == GS_OP_ADD ? gs_elements_add(&store->elements, applying, change->value) : 0;
    if (error == 0) {
        gs_elements_subtract(&store->elements, applying->memory, change->value, change->dots, change->dot_count);
    }
    return error;
}

static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    return gs_elements_collect(&store->elements, NULL, collecting, ret_cleared);
}

/* The dots do not identify their elements, but the set is rarely much larger than the one that the writer saw. */
static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    gs_elements_subtract_all(&store->elements, memory, cleared->dots, cleared->dot_count);
    return 0;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    (void)writer;
    const struct gs_element *element = store ? gs_elements_find_same(&store->elements, op->value) : NULL;
    if (!element) {
        return change->kind == GS_OP_ADD;
    }
    gs_dot *dots = gs_arena_copy(arena, gs_dot_set_dots(&element->dots), element->dots.count * sizeof(*dots));
    const uint8_t *bytes = gs_arena_copy(arena, element->bytes, element->length);
    if (!dots || !bytes) {
        return GS_ENOMEM;
    }
    change->value = gs_slice_make(bytes, element->length); /* Use the stored encoding. */
    change->dots = dots;
    change->dot_count = element->dots.count;
    return 1;
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    return gs_elements_diff(&store->elements, NULL, path, value, list);
}

static uint32_t count(const union gs_store *store) {
    return gs_ordered_count(&store->elements);
}

static bool has(const union gs_store *store, struct gs_slice value) {
    return gs_elements_find_same(&store->elements, value) != NULL;
}

static bool is_settled(const union gs_store *store) {
    (void)store;
    return true;
}

const struct gs_type_ops gs_type_set = {
    .name = "set",
    .traits = GS_TRAIT_ELEMENTS | GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_ROSTER |
              GS_TRAIT_MEMBER_RULE,
    .opaque = "continues into a set: use contains on the set", /* a number could be an element or a position */
    .takes = "an array of strings, numbers, true, false and null",
    .has = has,
    .count = count,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .is_settled = is_settled,
    .entries = &places,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .diff = diff,
};

static const struct gs_op_form form = {.needs = {"value"}};

const struct gs_kind_info gs_kind_add = {
    .op = "add",
    .type = GS_TYPE_SET,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_WHOLE,
    .member = "value",
    .fits = gs_is_scalar,
    .misfit = "the elements of a set must be scalars",
    .form = &form,
};

const struct gs_kind_info gs_kind_remove = {
    .op = "remove",
    .type = GS_TYPE_SET,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_TAKES | GS_KIND_WHOLE | GS_KIND_ATTEMPT,
    .member = "value",
    .fits = gs_is_scalar,
    .misfit = "the elements of a set must be scalars",
    .form = &form,
};
