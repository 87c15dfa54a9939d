/* `contains` on a list. A list has no index by value, so one pass looks for the values of all conditions of the event
 * on that list, and notes for each the dot of an element that has it. Such a hint is verified before it is believed,
 * because an op in between may have deleted the element. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/list/list.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

enum { ELEMENT_BYTES = 4 /* stepping to an element takes as long as reading this many bytes */ };

struct sought {
    uint64_t hash;
    struct gs_slice value;
    uint32_t number; /* of the op */
    bool is_found;
};

static uint64_t mix(uint64_t hash, const void *bytes, size_t length) {
    for (size_t i = 0; i < length; i++) {
        hash = (hash ^ ((const uint8_t *)bytes)[i]) * UINT64_C(0x100000001b3); /* FNV-1a */
    }
    return hash;
}

/* Values that gs_value_same takes for the same have the same hash: a whole number is hashed as an integer. */
static uint64_t hash_value(struct gs_slice value) {
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    struct gs_reader reader = gs_value_open(value);
    while (reader.error == 0 && reader.at < reader.end) {
        enum gs_kind kind = gs_peek_kind(&reader);
        int64_t whole = 0;
        if (kind == GS_KIND_ARRAY || kind == GS_KIND_MAP) {
            whole = kind == GS_KIND_MAP ? gs_read_map(&reader, UINT32_MAX) : gs_read_array(&reader, UINT32_MAX);
            hash = mix(hash, &whole, sizeof(whole));
            continue;
        }
        struct gs_slice scalar = gs_skip_value(&reader);
        bool is_whole = kind != GS_KIND_STR && gs_whole_read(scalar, &whole);
        hash = is_whole ? mix(hash, &whole, sizeof(whole)) : mix(hash, scalar.bytes, scalar.length);
    }
    return hash;
}

static int compare_sought(const void *a, const void *b) {
    uint64_t x = ((const struct sought *)a)->hash;
    uint64_t y = ((const struct sought *)b)->hash;
    return (x > y) - (x < y);
}

/* The index of the first one whose hash is not less. */
static uint32_t find_hash(const struct sought *sought, uint32_t count, uint64_t hash) {
    uint32_t low = 0;
    while (low < count) {
        uint32_t middle = low + (count - low) / 2;
        if (sought[middle].hash < hash) {
            low = middle + 1;
        } else {
            count = middle;
        }
    }
    return low;
}

static void note_hints(struct gs_preparing *preparing, const struct gs_list *list, struct sought *sought,
                       uint32_t count) {
    struct gs_list_cursor cursor = {.list = list};
    gs_dot dot;
    struct gs_slice value;
    qsort(sought, count, sizeof(*sought), compare_sought);
    for (uint32_t left = count; left > 0 && gs_list_next(&cursor, &dot, &value);) {
        uint64_t hash = hash_value(value);
        preparing->searched_bytes += value.length + ELEMENT_BYTES;
        /* Of equal hashes the first is found in the same step as the others, unless the values differ. */
        for (uint32_t i = find_hash(sought, count, hash); i < count && sought[i].hash == hash && !sought[i].is_found;
             i++) {
            if (gs_value_same(value, sought[i].value)) {
                preparing->list_hints[sought[i].number] = dot;
                sought[i].is_found = true;
                left--;
            }
        }
    }
}

/* Hints are optional: without memory, or for a single condition, there are none. */
static void find_hints(struct gs_preparing *preparing, const struct gs_list *list) {
    const struct gs_op *ops = preparing->ops;
    size_t size = (preparing->op_count - preparing->number) * sizeof(struct sought);
    struct sought *sought = gs_memory_alloc(preparing->memory, size);
    uint32_t count = 0;
    for (uint32_t i = preparing->number; sought && i < preparing->op_count; i++) {
        bool is_alike =
            ops[i].kind == GS_OP_REQUIRE && gs_path_compare(&ops[i].path, &ops[preparing->number].path) == 0;
        struct gs_slice value = is_alike ? gs_map_get(ops[i].value, "contains") : (struct gs_slice){0};
        if (value.length > 0) {
            sought[count++] = (struct sought){.hash = hash_value(value), .value = value, .number = i};
        }
    }
    if (count > 1 && !preparing->list_hints) {
        preparing->list_hints = gs_arena_alloc(preparing->arena, preparing->op_count * sizeof(gs_dot));
        if (preparing->list_hints) {
            memset(preparing->list_hints, 0, preparing->op_count * sizeof(gs_dot));
        }
    }
    if (count > 1 && preparing->list_hints) {
        note_hints(preparing, list, sought, count);
    }
    gs_memory_free(preparing->memory, sought, size);
}

static bool is_hint_right(const struct gs_preparing *preparing, const struct gs_list *list, struct gs_slice wanted) {
    uint32_t index = 0;
    gs_dot dot;
    return preparing->list_hints && gs_list_find(list, &preparing->list_hints[preparing->number], &index) &&
           gs_value_same(gs_list_at(list, index, &dot), wanted);
}

bool gs_preparing_list_contains(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_list *list,
                                struct gs_slice wanted) {
    if (preparing->ops && op == &preparing->ops[preparing->number]) {
        if (!is_hint_right(preparing, list, wanted)) {
            find_hints(preparing, list);
        }
        if (is_hint_right(preparing, list, wanted)) {
            return true;
        }
    }
    struct gs_list_cursor cursor = {.list = list};
    gs_dot dot;
    struct gs_slice value;
    bool found = false;
    while (!found && gs_list_next(&cursor, &dot, &value)) {
        found = gs_value_same(value, wanted);
    }
    return found;
}
