#include "crdt/schema/sizes.h"

#include "crdt/aggregate/impl.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/traits.h>

struct measuring {
    const struct gs_sized_field *field;
    enum gs_size_limit limit;
    struct gs_buffer json; /* scratch space */
    int error;
};

/* The values that violate the limit. */
struct excess {
    size_t count, largest, total;
};

uint32_t gs_size_count_characters(struct gs_slice value) {
    struct gs_slice text = {0};
    uint32_t count = 0;
    (void)gs_text_read(value, &text);
    for (size_t i = 0; i < text.length; i++) {
        count += (text.bytes[i] & 0xc0) != 0x80;
    }
    return count;
}

static size_t count_bytes(struct measuring *measuring, struct gs_slice value) {
    measuring->json.length = 0;
    gs_json_write(value, &measuring->json);
    return measuring->json.length;
}

/* The characters of all strings and names in an array or object. Every nested value counts at least one, so that the
 * result also bounds the size. */
static size_t count_nested_characters(struct gs_slice value) {
    size_t count = 0;
    struct gs_reader reader = gs_value_open(value);
    while (reader.error == 0 && reader.at != reader.end) {
        const enum gs_kind kind = gs_peek_kind(&reader);
        if (kind == GS_KIND_ARRAY) {
            count += gs_read_array(&reader, UINT32_MAX);
        } else if (kind == GS_KIND_MAP) {
            count += 2 * (size_t)gs_read_map(&reader, UINT32_MAX);
        } else {
            const uint32_t characters = gs_size_count_characters(gs_skip_value(&reader));
            count += characters > 0 ? characters - 1 : 0; /* its container has counted one */
        }
    }
    return count;
}

static void add_value(struct measuring *measuring, struct gs_slice value, struct excess *excess) {
    const enum gs_kind kind = gs_value_kind(value);
    size_t size = 0;
    size_t max = 0;
    if (measuring->limit == GS_SIZE_BYTES) {
        size = count_bytes(measuring, value);
        max = measuring->field->rule->max_bytes;
    } else if (measuring->limit == GS_SIZE_CHARACTERS) {
        const bool is_nested = !gs_is_scalar(value) && measuring->field->rule->type == GS_TYPE_REGISTER;
        size = is_nested ? count_nested_characters(value) : gs_size_count_characters(value);
        max = measuring->field->rule->max_length;
    } else if (kind != GS_KIND_STR && kind != GS_KIND_NIL) {
        const bool is_register = measuring->field->rule->type == GS_TYPE_REGISTER; /* its numbers may gain digits */
        size = gs_is_scalar(value) ? 1
               : is_register       ? 1 + count_nested_characters(value)
                                   : count_bytes(measuring, value);
    }
    if (size > max) {
        excess->count++;
        excess->total += size;
        excess->largest = size > excess->largest ? size : excess->largest;
    }
}

static void add_elements(struct measuring *measuring, struct gs_slice array, struct excess *excess) {
    struct gs_reader reader = gs_value_open(array);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        add_value(measuring, gs_skip_value(&reader), excess);
    }
}

/* The map that contains the field, if all changes stay within the field. Otherwise NULL. */
static const struct gs_dot_map *find_parent(const struct gs_sized_field *field) {
    const struct gs_path above = {.depth = field->path->depth - 1, .names = field->path->names};
    for (uint32_t i = 0; i < field->change_count; i++) {
        if (field->changes[i]->path.depth <= above.depth) {
            return NULL;
        }
    }
    const struct gs_field *parent = above.depth > 0 ? gs_dot_map_shown_at(&field->aggregate->root, &above) : NULL;
    return parent && parent->type == GS_TYPE_MAP ? parent->store.map : NULL;
}

/* As gs_preview_field, which would also copy all siblings of a nested map. */
static int read_after(const struct gs_sized_field *field, struct gs_buffer *out) {
    const struct gs_dot_map *parent = field->type == GS_TYPE_MAP ? find_parent(field) : NULL;
    if (!parent) {
        return gs_preview_field(field->preview, field->path, out);
    }
    const uint32_t skipped = field->path->depth - 1;
    const struct gs_delta *delta = field->delta;
    struct gs_memory memory = gs_memory_like(&field->aggregate->memory);
    struct gs_dot_map copy = {0};
    int error = gs_dot_map_copy_named(&copy, &memory, parent, field->path->names[skipped]);
    for (uint32_t i = 0; i < field->change_count && error == 0; i++) {
        struct gs_change change = *field->changes[i];
        change.path = (struct gs_path){.depth = change.path.depth - skipped, .names = change.path.names + skipped};
        const struct gs_applying applying = {.memory = &memory,
                                             .dot = {.origin = delta->origin, .at = {delta->seq, change.index}},
                                             .clock = delta->clock,
                                             .change = &change};
        error = gs_dot_map_apply(&copy, &applying);
    }
    const struct gs_field *shown = error == 0 ? gs_dot_map_shown(&copy, field->path->names[skipped]) : NULL;
    const int result = shown ? shown->type : error;
    if (shown) {
        gs_type_find(shown->type)->write_value(&shown->store, out);
    }
    gs_dot_map_close(&copy, &memory);
    return result;
}

/* An array that was stored in a register before the schema declared a collection is measured like that collection. */
static struct excess measure_field(struct measuring *measuring, bool is_after) {
    const struct gs_sized_field *field = measuring->field;
    struct excess excess = {0};
    struct gs_buffer out = {0};
    const int type = is_after ? read_after(field, &out) : gs_aggregate_field(field->aggregate, field->path, &out);
    const struct gs_slice value = gs_slice_make(out.bytes, out.length);
    if (type < 0 || out.failed) {
        measuring->error = GS_ENOMEM;
    } else if (gs_is_array(value) &&
               (gs_type_has(type, GS_TRAIT_ELEMENTS) || gs_type_has((int)field->rule->type, GS_TRAIT_ELEMENTS))) {
        add_elements(measuring, value, &excess);
    } else if (type != 0) {
        add_value(measuring, value, &excess);
    }
    gs_buffer_close(&out);
    return excess;
}

static bool is_in_set(const struct gs_sized_field *field, struct gs_slice value) {
    const struct gs_field *set = gs_dot_map_shown_at(&field->aggregate->root, field->path);
    return set && (set->type == GS_TYPE_SET || set->type == GS_TYPE_SET_RW) &&
           gs_type_find(set->type)->has(&set->store, value);
}

/* Measures the elements in the changes. That includes removals, because a remove-wins set stores the removed value.
 * `*ret_only_adds`: no change replaces or removes an element. */
static struct excess measure_changes(struct measuring *measuring, bool *ret_only_adds) {
    const struct gs_sized_field *field = measuring->field;
    struct excess excess = {0};
    *ret_only_adds = true;
    for (uint32_t i = 0; i < field->change_count; i++) {
        const struct gs_change *change = field->changes[i];
        const bool adds_several = (gs_kind_find((int)change->kind)->traits & GS_KIND_RUN) != 0;
        if (!adds_several && change->kind != GS_OP_ADD && change->kind != GS_OP_ADD_RW) {
            *ret_only_adds = false;
        }
        if (adds_several || change->kind == GS_OP_WRITE) {
            add_elements(measuring, change->value, &excess);
        } else if ((gs_kind_find((int)change->kind)->parts & GS_PART_VALUE) && !is_in_set(field, change->value)) {
            add_value(measuring, change->value, &excess);
        }
    }
    return excess;
}

static size_t find_new_violation(struct measuring *measuring) {
    const bool has_elements = gs_type_has(measuring->field->type, GS_TRAIT_ELEMENTS);
    bool only_adds = false;
    const struct excess written =
        has_elements ? measure_changes(measuring, &only_adds) : measure_field(measuring, true);
    if (written.count == 0 || only_adds) {
        return written.largest;
    }
    const struct excess before = measure_field(measuring, false);
    if (written.largest > before.largest) {
        return written.largest;
    }
    const struct excess after = has_elements ? measure_field(measuring, true) : written;
    return after.count > before.count || after.total > before.total ? written.largest : 0;
}

int gs_size_find_violation(const struct gs_sized_field *field, enum gs_size_limit limit, size_t *ret_size) {
    struct measuring measuring = {.field = field, .limit = limit};
    const size_t size = field->delta ? find_new_violation(&measuring) : measure_field(&measuring, false).largest;
    const int error = measuring.json.failed ? GS_ENOMEM : measuring.error;
    gs_buffer_close(&measuring.json);
    if (error == 0) {
        *ret_size = size;
    }
    return error;
}
