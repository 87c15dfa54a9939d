#include "crdt/list/likeness.h"

#include "crdt/encoding/number.h"

#include <globalstate/delta.h>
#include <globalstate/error.h>
#include <globalstate/json.h>

#include <stdlib.h>

static uint64_t mix(uint64_t hash, uint64_t word) {
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static uint64_t mix_scalar(uint64_t hash, struct gs_slice scalar) {
    int64_t whole = 0;
    if (gs_whole_read(scalar, &whole)) {
        return mix(mix(hash, GS_KIND_INT), (uint64_t)whole);
    }
    for (size_t i = 0; i < scalar.length; i++) {
        hash = mix(hash, scalar.bytes[i]);
    }
    return hash;
}

uint64_t gs_value_hash(struct gs_slice value) {
    struct gs_reader reader = gs_value_open(value);
    uint64_t hash = UINT64_MAX;
    while (reader.error == 0 && reader.at != reader.end) {
        const enum gs_kind kind = gs_peek_kind(&reader);
        if (kind == GS_KIND_MAP) {
            hash = mix(mix(hash, kind), gs_read_map(&reader, UINT32_MAX));
        } else if (kind == GS_KIND_ARRAY) {
            hash = mix(mix(hash, kind), gs_read_array(&reader, UINT32_MAX));
        } else {
            hash = mix_scalar(hash, gs_skip_value(&reader));
        }
    }
    return hash;
}

/* Iterates over the members of an object, which are sorted by name. */
struct members {
    struct gs_reader reader;
    struct gs_slice name, value;
};

static bool advance(struct members *members) {
    members->name = gs_read_str(&members->reader, SIZE_MAX);
    members->value = gs_skip_value(&members->reader);
    return members->reader.error == 0;
}

/* Unrelated values often share a member such as "read":false. */
static bool is_flag(struct gs_slice value) {
    struct gs_reader reader = gs_value_open(value);
    (void)gs_read_bool(&reader);
    return reader.error == 0;
}

uint32_t gs_value_likeness(struct gs_slice a, struct gs_slice b) {
    struct members x = {.reader = gs_value_open(a)};
    struct members y = {.reader = gs_value_open(b)};
    uint32_t common = 0;
    (void)gs_read_map(&x.reader, UINT32_MAX);
    (void)gs_read_map(&y.reader, UINT32_MAX);
    for (int order = 0; (order > 0 || advance(&x)) && (order < 0 || advance(&y));) {
        order = gs_slice_compare(x.name, y.name);
        if (order == 0 && gs_value_same(x.value, y.value)) {
            common += is_flag(x.value) ? 0 : 1;
        } else if (order == 0 && gs_slice_is(x.name, "id")) {
            return 0;
        }
    }
    return common;
}

static int compare_items(const void *a, const void *b) {
    const struct gs_indexed_value *x = a;
    const struct gs_indexed_value *y = b;
    if (x->hash != y->hash) {
        return x->hash < y->hash ? -1 : 1;
    }
    return x->position < y->position ? -1 : x->position > y->position;
}

int gs_value_index_build(const struct gs_slice *values, const bool *omitted, uint32_t count, struct gs_arena *arena,
                         struct gs_value_index *ret_index) {
    struct gs_value_index index = {.items = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*index.items))};
    if (!index.items) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!omitted[i]) {
            index.items[index.count++] = (struct gs_indexed_value){.hash = gs_value_hash(values[i]), .position = i};
        }
    }
    qsort(index.items, index.count, sizeof(*index.items), compare_items);
    *ret_index = index;
    return 0;
}

uint32_t gs_value_index_find(const struct gs_value_index *index, struct gs_slice value, uint32_t from) {
    const struct gs_indexed_value key = {.hash = gs_value_hash(value), .position = from};
    uint32_t low = 0;
    for (uint32_t high = index->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (compare_items(&index->items[middle], &key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < index->count && index->items[low].hash == key.hash ? index->items[low].position : UINT32_MAX;
}

int gs_value_index_mark_moved(const struct gs_value_index *moved, const struct gs_slice *values, struct gs_arena *arena,
                              struct gs_op *op) {
    uint8_t *flags = gs_arena_alloc(arena, op->count);
    for (uint64_t i = 0; flags && i < op->count; i++) {
        flags[i] = gs_value_index_has(moved, values[i]);
        op->is_rewrite = op->is_rewrite || flags[i];
    }
    op->value = flags && op->is_rewrite ? gs_slice_make(flags, op->count) : op->value;
    return flags ? 0 : GS_ENOMEM;
}
