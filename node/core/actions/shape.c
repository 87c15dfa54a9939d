#include "node/core/actions/shape.h"

#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <stdio.h>

struct shaping {
    const struct gs_schema *schema;
    struct gs_arena *arena;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    uint32_t depth_max; /* of the schema's fields */
    struct gs_buffer out;
    bool has_changed;
};

static void shape(struct shaping *shaping, struct gs_slice value, uint32_t depth);

static void shape_member(struct shaping *shaping, struct gs_slice name, struct gs_slice value, uint32_t depth) {
    gs_write_str(&shaping->out, name.bytes, name.length);
    if (depth >= shaping->depth_max) {
        gs_buffer_append(&shaping->out, value.bytes, value.length);
        return;
    }
    shaping->names[depth] = name;
    shape(shaping, value, depth + 1);
}

/* Returns the number after `number` among 1 to `count`, in the order of their digits: 1, 10, 11, 2. */
static uint64_t next_by_digits(uint64_t number, uint32_t count) {
    if (number * 10 <= count) {
        return number * 10;
    }
    while (number % 10 == 9 || number == count) {
        number /= 10;
    }
    return number + 1;
}

static void write_as_map(struct shaping *shaping, struct gs_reader *reader, uint32_t depth) {
    const uint32_t count = gs_read_array(reader, UINT32_MAX);
    struct gs_slice *elements = gs_arena_alloc(shaping->arena, ((size_t)count + 1) * sizeof *elements);
    for (uint32_t i = 1; i <= count; i++) {
        elements[i] = gs_skip_value(reader);
    }
    gs_write_map(&shaping->out, count);
    for (uint64_t number = 1, left = count; left > 0; left--, number = next_by_digits(number, count)) {
        char digits[sizeof "18446744073709551615"];
        const int length = snprintf(digits, sizeof digits, "%llu", (unsigned long long)number);
        shape_member(shaping, gs_slice_make(digits, (size_t)length), elements[number], depth);
    }
}

static void shape(struct shaping *shaping, struct gs_slice value, uint32_t depth) {
    const enum gs_kind kind = gs_value_kind(value);
    const bool is_ambiguous = depth > 0 && (kind == GS_KIND_ARRAY || (kind == GS_KIND_MAP && value.length == 1));
    const struct gs_schema_field *field =
        is_ambiguous ? gs_schema_find(shaping->schema, &(struct gs_path){depth, shaping->names}) : NULL;
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    reader.nodes_left = UINT32_MAX;
    if (field != NULL && kind == GS_KIND_ARRAY && field->type == GS_TYPE_MAP) {
        shaping->has_changed = true;
        write_as_map(shaping, &reader, depth);
    } else if (field != NULL && kind == GS_KIND_MAP && field->type != GS_TYPE_MAP &&
               gs_type_has((int)field->type, GS_TRAIT_COLLECTION)) {
        shaping->has_changed = true;
        gs_write_array(&shaping->out, 0);
    } else if (kind == GS_KIND_MAP) {
        uint32_t left = gs_read_map(&reader, UINT32_MAX);
        for (gs_write_map(&shaping->out, left); left > 0; left--) {
            const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
            shape_member(shaping, name, gs_skip_value(&reader), depth);
        }
    } else {
        gs_buffer_append(&shaping->out, value.bytes, value.length);
    }
}

void gs_action_shape_value(const struct gs_schema *schema, const struct gs_path *path, struct gs_arena *arena,
                           struct gs_slice *value) {
    const enum gs_kind kind = gs_value_kind(*value);
    if (schema == NULL || (kind != GS_KIND_ARRAY && kind != GS_KIND_MAP) || path->depth > GS_PATH_DEPTH_MAX) {
        return;
    }
    struct shaping shaping = {.schema = schema, .arena = arena};
    for (uint32_t i = 0; i < path->depth; i++) {
        shaping.names[i] = path->names[i];
    }
    for (uint32_t i = 0; i < schema->count; i++) {
        const uint32_t depth = schema->fields[i].path.depth;
        shaping.depth_max = depth > shaping.depth_max ? depth : shaping.depth_max;
    }
    shape(&shaping, *value, path->depth);
    if (shaping.has_changed) {
        const void *copy = gs_arena_copy(arena, shaping.out.bytes, shaping.out.length);
        *value = gs_slice_make(copy, shaping.out.length);
    }
    gs_buffer_close(&shaping.out);
}
