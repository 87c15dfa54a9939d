/* Validates the result of a change against the schema, visiting each field once. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/outline.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"
#include "crdt/encoding/utf8.h"
#include "crdt/packed/members.h"
#include "crdt/schema/maps.h"
#include "crdt/schema/sizes.h"
#include "crdt/types/type.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/map_keys.h>
#include <globalstate/once.h>
#include <globalstate/schema.h>
#include <globalstate/timers.h>
#include <globalstate/value_rule.h>

#include <stdio.h>
#include <string.h>

enum { SHOWN_MAX = 60 };

static const char *const kinds[] = {"", "a string", "an integer", "a number", "true or false"};

/* A changed field and its schema rule. */
struct item {
    const struct gs_schema_field *rule;
    struct gs_path path;
    const struct gs_change *change; /* NULL if the field is validated for another reason */
};

struct validation {
    const struct gs_schema *schema;
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    bool is_accepted;           /* gs_schema_judge_accepted */
    struct gs_preview *preview; /* NULL if an existing state is validated. */
    gs_gained_fn gained;
    void *context;
    struct gs_violations *violations;
    struct item *items;
    uint32_t count, capacity;
    const struct gs_change *change;                             /* The change being validated. */
    const struct gs_schema_field *rules[GS_PATH_DEPTH_MAX + 1]; /* The rules along its path, by depth. */
    uint32_t unset_depth;           /* The least depth of an unset in the delta, or UINT32_MAX. */
    uint32_t entry_depths;          /* A bit for each result of find_entry_depth. */
    struct gs_buffer before, after; /* The values of the item being validated. */
};

/* A field as it was, and as it will be: type 0 and no value if there is none. */
struct sides {
    int type_before, type_after;
    struct gs_slice before, after;    /* empty for a collection of which no rule needs the content */
    uint32_t size_before, size_after; /* if the rule has `maxSize` */
};

static int violate(struct gs_violations *violations, const char *rule, const struct gs_path *path, const char *format,
                   ...) __attribute__((format(printf, 4, 5)));

static int violate(struct gs_violations *violations, const char *rule, const struct gs_path *path, const char *format,
                   ...) {
    char detail[GS_PROBLEM_DETAIL_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(detail, sizeof(detail), format, arguments);
    va_end(arguments);
    struct gs_violation violation = {.rule = rule};
    char *text = gs_arena_copy(violations->arena, detail, strlen(detail) + 1);
    if (!text || gs_path_copy(path, violations->arena, &violation.path) != 0 ||
        gs_arena_grow(violations->arena, &violations->items, violations->count, &violations->capacity, 4,
                      sizeof(violation)) != 0) {
        return GS_ENOMEM;
    }
    violation.detail = text;
    violations->items[violations->count++] = violation;
    return 0;
}

/* The beginning of a value as JSON, for a person: never cut inside a character. */
static void show(struct gs_slice value, char ret_text[SHOWN_MAX + 4]) {
    struct gs_buffer json = {0};
    gs_json_write(value, &json);
    size_t length = json.length;
    if (length > SHOWN_MAX) {
        for (length = SHOWN_MAX; length > 0 && (json.bytes[length] & 0xc0) == 0x80;) {
            length--;
        }
    }
    snprintf(ret_text, SHOWN_MAX + 4, "%.*s%s", json.failed ? 1 : (int)length, json.failed ? "?" : (char *)json.bytes,
             length < json.length ? "…" : "");
    gs_buffer_close(&json);
}

static bool is_of_kind(struct gs_slice value, enum gs_schema_value wanted) {
    switch (wanted) {
    case GS_SCHEMA_STRING:
        return gs_value_kind(value) == GS_KIND_STR;
    case GS_SCHEMA_INTEGER: {
        int64_t integer;
        return gs_whole_read(value, &integer);
    }
    case GS_SCHEMA_NUMBER:
        return gs_is_number(value);
    case GS_SCHEMA_BOOLEAN:
        return value.length > 0 && gs_value_kind(value) == GS_KIND_BOOL;
    default:
        return true;
    }
}

/* An mvregister shows an array of its values, and an empty max or min shows null. */
static bool shows_kind(int type, struct gs_slice shown, enum gs_schema_value wanted) {
    if (!gs_type_has(type, GS_TRAIT_MULTI_VALUE)) {
        return is_of_kind(shown, wanted) || (gs_type_has(type, GS_TRAIT_NULL_IF_EMPTY) && !gs_is_number(shown));
    }
    struct gs_reader reader;
    gs_reader_init(&reader, shown.bytes, shown.length);
    bool all = true;
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && all; left--) {
        all = is_of_kind(gs_skip_value(&reader), wanted);
    }
    return all;
}

static int validate_limits(const struct item *item, const struct sides *sides, struct gs_violations *violations) {
    const struct gs_schema_field *rule = item->rule;
    char found[SHOWN_MAX + 4];
    char limit[SHOWN_MAX + 4];
    int error = 0;
    if (!gs_type_has(sides->type_after, GS_TRAIT_ANY_VALUE) && !gs_is_number(sides->after)) {
        return 0; /* an empty max or min, or a collection from before the schema, which no change makes worse */
    }
    if ((rule->min.length > 0 || rule->max.length > 0) && !gs_is_number(sides->after)) {
        show(sides->after, found);
        return violate(violations, rule->min.length > 0 ? "min" : "max", &item->path, "is %s, which is not a number",
                       found);
    }
    bool was_number = gs_is_number(sides->before);
    if (rule->min.length > 0 && gs_number_compare(sides->after, rule->min) < 0 &&
        (!was_number || gs_number_compare(sides->after, sides->before) < 0)) {
        show(sides->after, found);
        show(rule->min, limit);
        error = violate(violations, "min", &item->path, "is %s; the minimum is %s", found, limit);
    }
    if (error == 0 && rule->max.length > 0 && gs_number_compare(sides->after, rule->max) > 0 &&
        (!was_number || gs_number_compare(sides->after, sides->before) > 0)) {
        show(sides->after, found);
        show(rule->max, limit);
        error = violate(violations, "max", &item->path, "is %s; the maximum is %s", found, limit);
    }
    return error;
}

static int validate_extent(const struct item *item, const struct sides *sides, struct gs_violations *violations) {
    const struct gs_schema_field *rule = item->rule;
    int error = 0;
    if (rule->max_length > 0) {
        uint32_t length = gs_size_count_characters(sides->after);
        if (length > rule->max_length && length > gs_size_count_characters(sides->before)) {
            error = violate(violations, "maxLength", &item->path, "has %u characters; the maximum is %u",
                            (unsigned)length, (unsigned)rule->max_length);
        }
    }
    if (error == 0 && rule->max_size > 0) {
        uint32_t size = sides->size_after;
        if (size > rule->max_size && size > sides->size_before) {
            error = violate(violations, "maxSize", &item->path, "has %u elements; the maximum is %u", (unsigned)size,
                            (unsigned)rule->max_size);
        }
    }
    return error;
}

static int order(const struct item *a, const struct item *b) {
    return gs_path_compare(&a->path, &b->path);
}

/* A stable merge sort, which is linear for the sorted changes of a document. `spare` has room for count / 2 items. */
static void sort_items(struct item *items, uint32_t count, struct item *spare) {
    const uint32_t half = count / 2;
    if (count < 2) {
        return;
    }
    sort_items(items, half, spare);
    sort_items(items + half, count - half, spare);
    if (order(&items[half - 1], &items[half]) <= 0) {
        return;
    }
    memcpy(spare, items, half * sizeof(*items));
    for (uint32_t left = 0, right = half, to = 0; left < half; to++) {
        items[to] = right < count && order(&items[right], &spare[left]) < 0 ? items[right++] : spare[left++];
    }
}

/* `first` is the first of the sorted items of its field. */
static int list_changes(const struct validation *validation, const struct item *first, struct gs_sized_field *field) {
    const size_t size = sizeof(const struct gs_change *);
    const struct item *end = first + 1;
    while (end < validation->items + validation->count && order(first, end) == 0) {
        end++;
    }
    const struct gs_change **changes = gs_arena_alloc(validation->violations->arena, (size_t)(end - first) * size);
    if (!changes) {
        return GS_ENOMEM;
    }
    for (const struct item *item = first; item < end; item++) {
        if (item->change) {
            changes[field->change_count++] = item->change;
        }
    }
    field->changes = changes;
    return 0;
}

static int validate_size(const struct gs_sized_field *field, enum gs_size_limit limit,
                         struct gs_violations *violations) {
    const bool has_elements = gs_type_has(field->type, GS_TRAIT_ELEMENTS);
    size_t size = 0;
    int error = gs_size_find_violation(field, limit, &size);
    if (error != 0 || size == 0) {
        return error;
    }
    if (limit == GS_SIZE_STRINGS_ONLY) {
        return violate(violations, "maxLength", field->path, "%sis not a string",
                       has_elements ? "has an element that " : "");
    }
    const bool in_bytes = limit == GS_SIZE_BYTES;
    return violate(violations, in_bytes ? "maxBytes" : "maxLength", field->path, "has %s%zu %s; the maximum is %u",
                   has_elements ? "an element of " : "", size, in_bytes ? "bytes" : "characters",
                   (unsigned)(in_bytes ? field->rule->max_bytes : field->rule->max_length));
}

/* `maxBytes`, and `maxLength` for everything except the string in a register, which validate_extent measures. */
static int validate_sizes(const struct validation *validation, const struct item *item, const struct sides *sides) {
    const struct gs_schema_field *rule = item->rule;
    struct gs_violations *violations = validation->violations;
    const bool has_values =
        !validation->is_accepted && gs_type_has(sides->type_after, GS_TRAIT_ANY_VALUE | GS_TRAIT_ELEMENTS);
    const bool in_characters = rule->max_length > 0 && has_values && gs_value_kind(sides->after) != GS_KIND_STR;
    const bool in_bytes = rule->max_bytes > 0 && (has_values || sides->type_after == GS_TYPE_MAP);
    const uint32_t count = violations->count;
    struct gs_sized_field field = {.rule = rule,
                                   .path = &item->path,
                                   .type = sides->type_after,
                                   .aggregate = validation->aggregate,
                                   .delta = validation->delta,
                                   .preview = validation->preview};
    int error = in_characters || in_bytes ? list_changes(validation, item, &field) : 0;
    if (error == 0 && in_characters && rule->value == GS_SCHEMA_ANY &&
        (rule->type != GS_TYPE_REGISTER || rule->max_bytes == 0)) {
        error = validate_size(&field, GS_SIZE_STRINGS_ONLY, violations);
    }
    if (error == 0 && in_characters && violations->count == count) {
        error = validate_size(&field, GS_SIZE_CHARACTERS, violations);
    }
    return error == 0 && in_bytes ? validate_size(&field, GS_SIZE_BYTES, violations) : error;
}

static bool is_listed(struct gs_slice texts, struct gs_slice wanted) {
    struct gs_reader reader;
    gs_reader_init(&reader, texts.bytes, texts.length);
    for (uint32_t left = texts.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        if (gs_slice_compare(gs_read_value(&reader), wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* The array that the map has for a text, which may hold any character. */
static struct gs_slice look_up(struct gs_slice map, struct gs_slice wanted) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_read_value(&reader);
        if (gs_slice_compare(name, wanted) == 0) {
            return value;
        }
    }
    return (struct gs_slice){0};
}

static int validate_step(const struct item *item, const struct sides *sides, struct gs_violations *violations) {
    static const uint8_t empty[] = {0xa0};
    struct gs_slice none = gs_slice_make(empty, sizeof(empty));
    struct gs_slice from = sides->before.length > 0 ? sides->before : none;
    struct gs_slice to = sides->after.length > 0 ? sides->after : none;
    struct gs_slice name = {0};
    if (gs_slice_compare(from, to) == 0) {
        return 0;
    }
    bool known = gs_text_read(from, &name);
    if (known && is_listed(look_up(item->rule->transitions, name), to)) {
        return 0;
    }
    char shown[2][SHOWN_MAX + 4];
    show(from, shown[0]);
    show(to, shown[1]);
    return violate(violations, "transitions", &item->path, "cannot change from %s to %s", shown[0], shown[1]);
}

static int validate_gain(const struct validation *validation, const struct item *item, const struct sides *sides) {
    int64_t before = 0;
    int64_t after = 0;
    (void)gs_whole_read(sides->before, &before);
    (void)gs_whole_read(sides->after, &after);
    int64_t gained = 0;
    int64_t sum = 0;
    if (!validation->gained || after <= before) {
        return 0;
    }
    gained = validation->gained(validation->context, item->rule, &item->path);
    bool past = __builtin_sub_overflow(after, before, &sum) || __builtin_add_overflow(sum, gained, &sum) ||
                sum > item->rule->gain_by;
    return past ? violate(validation->violations, "maxGain", &item->path,
                          "gains %lld after gaining %lld in the last %u seconds; the maximum is %lld",
                          (long long)(after - before), (long long)gained, (unsigned)item->rule->gain_seconds,
                          (long long)item->rule->gain_by)
                : 0;
}

static int validate_presence(const struct item *item, const struct sides *sides, struct gs_violations *violations) {
    const struct gs_schema_field *rule = item->rule;
    if (rule->required && sides->type_after == 0) {
        return violate(violations, "required", &item->path, "%s",
                       sides->type_before == 0 ? "is missing" : "is required and cannot be removed");
    }
    if (rule->immutable && sides->type_before != 0 && !gs_value_same(sides->before, sides->after)) {
        char shown[SHOWN_MAX + 4];
        show(sides->before, shown);
        return violate(violations, "immutable", &item->path, "is immutable and must remain %s", shown);
    }
    return 0;
}

/* The depth of the entries in which the rule requires a field: that of its last `*`, if names follow. Otherwise 0. */
static uint32_t find_entry_depth(const struct gs_schema_field *rule) {
    uint32_t depth = rule->required ? rule->path.depth : 0;
    while (depth > 0 && !gs_slice_is(rule->path.names[depth - 1], "*")) {
        depth--;
    }
    return depth < rule->path.depth ? depth : 0;
}

/* True if the item is required in an entry that the delta leaves absent. */
static bool lacks_entry(const struct validation *validation, const struct item *item) {
    const struct gs_path entry = {.depth = find_entry_depth(item->rule), .names = item->path.names};
    return entry.depth > 0 && validation->preview && gs_preview_field(validation->preview, &entry, NULL) == 0;
}

/* Validates all constraints of the field's rule. */
static int validate_sides(const struct validation *validation, const struct item *item, const struct sides *sides) {
    struct gs_violations *violations = validation->violations;
    const struct gs_schema_field *rule = item->rule;
    const bool is_gone = sides->type_after == 0 && !rule->immutable && lacks_entry(validation, item);
    int error = is_gone ? 0 : validate_presence(item, sides, violations);
    if (error == 0 && rule->transitions.length > 0 && validation->preview) {
        error = validate_step(item, sides, violations);
    }
    if (error == 0 && sides->type_after == 0 && gs_type_has((int)rule->type, GS_TRAIT_ELEMENTS)) {
        /* Listeners receive an element even if the same delta removes it again. */
        return validate_sizes(validation, item, &(struct sides){.type_after = (int)rule->type});
    }
    if (error != 0 || sides->type_after == 0) {
        return error;
    }
    /* A field from before the schema keeps its type. The rules on its value apply all the same. */
    if (sides->type_after != (int)rule->type && sides->type_after != sides->type_before) {
        return violate(violations, "type", &item->path, "is a %s; the schema requires a %s",
                       gs_type_name(sides->type_after), gs_type_name((int)rule->type));
    }
    if (!shows_kind(sides->type_after, sides->after, rule->value) && !gs_value_same(sides->before, sides->after)) {
        char shown[SHOWN_MAX + 4];
        show(sides->after, shown);
        error = violate(violations, "value", &item->path, "is %s; the schema requires %s", shown, kinds[rule->value]);
        if (error != 0 || !gs_is_number(sides->after)) {
            return error;
        }
    }
    error = validate_limits(item, sides, violations);
    error = error != 0 ? error : validate_extent(item, sides, violations);
    if (error == 0 && (rule->max_length > 0 || rule->max_bytes > 0)) {
        error = validate_sizes(validation, item, sides);
    }
    return error != 0 || rule->gain_seconds == 0 ? error : validate_gain(validation, item, sides);
}

/* True if the rule constrains more than the type. Only then is the field copied and its value read. */
static bool needs_value(const struct gs_schema_field *rule) {
    return rule->value != GS_SCHEMA_ANY || rule->required || rule->immutable || rule->max_length > 0 ||
           rule->max_size > 0 || rule->min.length > 0 || rule->max.length > 0 || rule->transitions.length > 0 ||
           rule->gain_seconds > 0 || rule->max_bytes > 0;
}

static int use_declared_name(const struct gs_schema_field *rule, struct gs_arena *arena, struct gs_path *path) {
    struct gs_slice *names = gs_arena_copy(arena, path->names, path->depth * sizeof(*names));
    if (!names) {
        return GS_ENOMEM;
    }
    names[0] = rule->declared;
    path->names = names;
    return 0;
}

/* False for a collection of which the rule needs at most the size. */
static bool needs_content(const struct gs_schema_field *rule, int type) {
    return !gs_type_find(type)->entries || rule->value != GS_SCHEMA_ANY || rule->immutable ||
           rule->transitions.length > 0;
}

/* Reads the field from the preview, or from the aggregate if that is NULL. Of a collection only the size is read,
 * unless the rule compares its content. Returns the type, or GS_ENOMEM. */
static int read_side(const struct validation *validation, struct gs_preview *preview, const struct item *item,
                     struct gs_buffer *value, uint32_t *ret_size) {
    const struct gs_schema_field *rule = item->rule;
    const struct gs_path *path = &item->path;
    int type = preview ? gs_preview_field(preview, path, NULL) : gs_aggregate_field(validation->aggregate, path, NULL);
    if (type <= 0) {
        return type;
    }
    if (needs_content(rule, type)) {
        type =
            preview ? gs_preview_field(preview, path, value) : gs_aggregate_field(validation->aggregate, path, value);
        if (type < 0 || value->failed) {
            return GS_ENOMEM;
        }
        *ret_size = gs_value_count(gs_slice_make(value->bytes, value->length));
    } else if (rule->max_size > 0 && preview) {
        return gs_preview_count_entries(preview, path, ret_size) == 0 ? type : GS_ENOMEM;
    } else if (rule->max_size > 0) {
        *ret_size = gs_aggregate_count_entries(validation->aggregate, path);
    }
    return type;
}

/* As read_side, from a field that may be NULL or invisible. */
static int read_field(const struct gs_schema_field *rule, const struct gs_field *field, struct gs_buffer *value,
                      uint32_t *ret_size) {
    if (!field || !gs_field_is_alive(field)) {
        return 0;
    }
    if (!needs_content(rule, field->type)) {
        *ret_size = rule->max_size > 0 ? gs_field_count_entries(field) : 0;
        return field->type;
    }
    gs_field_ops(field)->write_value(&field->store, value);
    *ret_size = rule->max_size > 0 && !value->failed ? gs_value_count(gs_slice_make(value->bytes, value->length)) : 0;
    return value->failed ? GS_ENOMEM : field->type;
}

/* The `count` items of one field, in the order of their changes. */
struct group {
    const struct item *items;
    uint32_t count;
    /* True if no unset is at the field's depth or above, and the name has at most one type in the aggregate. The
     * items' changes then determine the result. */
    bool is_isolated;
    const struct gs_field *field; /* What the aggregate has under an isolated name, or NULL. */
};

static struct group find_group(const struct validation *validation, uint32_t first) {
    struct group group = {.items = &validation->items[first], .count = 1};
    const struct gs_path *path = &group.items->path;
    while (first + group.count < validation->count && order(group.items, group.items + group.count) == 0) {
        group.count++;
    }
    if (validation->preview && path->depth < validation->unset_depth) {
        const struct gs_dot_map *parent = gs_dot_map_parent(&validation->aggregate->root, path);
        const struct gs_slice name = path->names[path->depth - 1];
        group.field = parent ? gs_dot_map_next_named(parent, name, NULL) : NULL;
        group.is_isolated = !group.field || !gs_dot_map_next_named(parent, name, group.field);
    }
    return group;
}

/* True if the field will be a map that satisfies its rule even if each item adds a member. */
static bool is_valid_map(const struct group *group) {
    const struct gs_schema_field *rule = group->items->rule;
    const struct gs_field *map = group->field && group->field->type == GS_TYPE_MAP ? group->field : NULL;
    if (!group->is_isolated || rule->type != GS_TYPE_MAP || needs_content(rule, GS_TYPE_MAP) || rule->max_bytes > 0) {
        return false;
    }
    bool is_present = map && map->store.map->presence.count > 0;
    for (const struct item *item = group->items; !is_present && item < group->items + group->count; item++) {
        is_present =
            item->change && item->change->kind == GS_OP_MAKE_MAP && item->change->path.depth == item->path.depth;
    }
    return is_present &&
           (rule->max_size == 0 || (uint64_t)gs_field_count_entries(map) + group->count <= rule->max_size);
}

/* Returns the field's type if the changes create it, or if one change modifies a scalar. Otherwise returns 0. */
static int find_simple_type(const struct group *group) {
    const struct gs_field *field = group->field;
    if (!group->is_isolated || (field && (group->count > 1 || gs_field_ops(field)->entries || !group->items->change))) {
        return 0;
    }
    int type = field ? field->type : 0;
    for (const struct item *item = group->items; item < group->items + group->count; item++) {
        const struct gs_change *change = item->change;
        const int own = change ? gs_change_type(change) : type;
        if (change && (change->path.depth != item->path.depth || own == GS_TYPE_MAP || (type != 0 && own != type) ||
                       (gs_kind_find((int)change->kind)->traits & GS_KIND_TAKES))) {
            return 0;
        }
        type = own;
    }
    return type;
}

/* Reads the result from a copy of the field alone, which is cheaper than the preview's copy of its ancestors. */
static int read_simple_result(struct validation *validation, const struct group *group, int type, uint32_t *ret_size) {
    const struct gs_delta *delta = validation->delta;
    const struct gs_change *first = group->items->change;
    const bool is_first_write = !group->field && group->count == 1;
    if (is_first_write && first->kind == GS_OP_SET) {
        gs_buffer_append(&validation->after, first->value.bytes, first->value.length);
        *ret_size = group->items->rule->max_size > 0 ? gs_value_count(first->value) : 0;
        return validation->after.failed ? GS_ENOMEM : type;
    }
    if (is_first_write && first->kind == GS_OP_INCREMENT && first->fresh) {
        gs_write_int(&validation->after, first->by);
        return validation->after.failed ? GS_ENOMEM : type;
    }
    struct gs_memory memory = gs_memory_like(&validation->aggregate->memory);
    struct gs_field *copy =
        group->field
            ? gs_field_copy_for_op(group->field,
                                   &(struct gs_op){.kind = first->kind, .member = first->member, .once = first->once},
                                   &memory)
            : gs_field_new(&memory, (struct gs_slice){0}, type);
    if (!copy) {
        return GS_ENOMEM;
    }
    int error = 0;
    for (const struct item *item = group->items; error == 0 && item < group->items + group->count; item++) {
        if (item->change) {
            error = gs_field_apply(
                copy, &(struct gs_applying){.memory = &memory,
                                            .dot = {.origin = delta->origin, .at = {delta->seq, item->change->index}},
                                            .clock = delta->clock,
                                            .change = item->change});
        }
    }
    const int result = error != 0 ? GS_ENOMEM : read_field(group->items->rule, copy, &validation->after, ret_size);
    gs_field_free(copy, &memory);
    return result;
}

/* True if a change puts another type in the place of a declared map. */
static bool displaces_map(const struct group *group) {
    bool found = false;
    for (const struct item *item = group->items;
         !found && item < group->items + group->count && item->rule->type == GS_TYPE_MAP; item++) {
        const int type =
            item->change && item->change->path.depth == item->path.depth ? gs_change_type(item->change) : 0;
        found = type != 0 && type != GS_TYPE_MAP;
    }
    return found;
}

static int validate_group(struct validation *validation, const struct group *group) {
    const struct item *item = group->items;
    struct gs_buffer *before = &validation->before;
    struct gs_buffer *after = &validation->after;
    struct sides sides = {0};
    if (validation->preview && !needs_value(item->rule) && !displaces_map(group) &&
        gs_aggregate_field(validation->aggregate, &item->path, NULL) != 0) {
        return 0;
    }
    if (is_valid_map(group)) {
        return 0;
    }
    before->length = after->length = 0;
    const int simple_type = find_simple_type(group);
    if (simple_type == (int)item->rule->type && !needs_value(item->rule)) {
        return 0;
    }
    if (simple_type != 0) {
        sides.type_before = read_field(item->rule, group->field, before, &sides.size_before);
        sides.type_after = read_simple_result(validation, group, simple_type, &sides.size_after);
    } else {
        sides.type_before = validation->preview ? read_side(validation, NULL, item, before, &sides.size_before) : 0;
        sides.type_after = read_side(validation, validation->preview, item, after, &sides.size_after);
    }
    sides.before = gs_slice_make(before->bytes, before->length);
    sides.after = gs_slice_make(after->bytes, after->length);
    int error = sides.type_before < 0 || sides.type_after < 0 ? GS_ENOMEM : 0;
    uint32_t first = validation->violations->count;
    error = error != 0 ? error : validate_sides(validation, item, &sides);
    for (uint32_t i = first; item->rule->rename && i < validation->violations->count && error == 0; i++) {
        error = use_declared_name(item->rule, validation->violations->arena, &validation->violations->items[i].path);
    }
    return error;
}

/* The item borrows the first `depth` names of `path`. */
static int add_item(struct validation *validation, const struct gs_schema_field *rule, const struct gs_path *path,
                    uint32_t depth) {
    const struct item item = {
        .rule = rule, .path = {.depth = depth, .names = path->names}, .change = validation->change};
    if (gs_arena_grow(validation->violations->arena, &validation->items, validation->count, &validation->capacity, 8,
                      sizeof(item)) != 0) {
        return GS_ENOMEM;
    }
    validation->items[validation->count++] = item;
    return 0;
}

/* Adds the field at `path`, which is copied, if it has a rule. */
static int add_field(struct validation *validation, const struct gs_path *path) {
    const struct gs_schema_field *rule = gs_schema_find(validation->schema, path);
    struct gs_path copy;
    if (!rule) {
        return 0;
    }
    return gs_path_copy(path, validation->violations->arena, &copy) != 0
               ? GS_ENOMEM
               : add_item(validation, rule, &copy, copy.depth);
}

/* Adds the fields that are required in the entry at `path`. An entry with a rule of another type has no fields. */
static int add_required_in(struct validation *validation, const struct gs_path *path) {
    const struct gs_schema *schema = validation->schema;
    int error = 0;
    for (const struct gs_schema_field *rule = schema->fields; rule < schema->fields + schema->count && error == 0;
         rule++) {
        if (find_entry_depth(rule) != path->depth || !gs_schema_rule_is_below(rule, path)) {
            continue;
        }
        const struct gs_schema_field *own = gs_schema_find(schema, path);
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        for (uint32_t i = 0; i < rule->path.depth; i++) {
            names[i] = i < path->depth ? path->names[i] : rule->path.names[i];
        }
        const struct gs_change *change = validation->change;
        validation->change = NULL;
        error =
            !own || own->type == GS_TYPE_MAP ? add_field(validation, &(struct gs_path){rule->path.depth, names}) : 0;
        validation->change = change;
    }
    return error;
}

/* Adds each field along the change's path, including the last, that has a rule. Consecutive changes of one member add
 * their map only once, unless its rule measures each change. */
static int add_along(struct validation *validation, const struct gs_change *change) {
    const struct gs_path *path = &change->path;
    const struct gs_path *previous = validation->change ? &validation->change->path : &(struct gs_path){0};
    uint32_t shared = 0;
    while (shared < path->depth && shared < previous->depth &&
           gs_slice_compare(path->names[shared], previous->names[shared]) == 0) {
        shared++;
    }
    validation->change = change;
    int error = 0;
    for (uint32_t depth = 1; depth <= path->depth && error == 0; depth++) {
        if (depth > shared) {
            validation->rules[depth] = gs_schema_find(validation->schema, &(struct gs_path){depth, path->names});
        }
        const struct gs_schema_field *rule = validation->rules[depth];
        if (rule && (depth >= shared || rule->max_bytes > 0 || rule->max_length > 0)) {
            error = add_item(validation, rule, path, depth);
        }
        const struct gs_path entry = {.depth = depth, .names = path->names};
        if (error == 0 && depth > shared && (validation->entry_depths >> depth & 1) != 0 &&
            gs_aggregate_field(validation->aggregate, &entry, NULL) == 0) {
            error = add_required_in(validation, &entry);
        }
    }
    return error;
}

static int add_below(void *context, const struct gs_path *path, int type) {
    (void)type;
    return add_field(context, path);
}

/* A closed schema allows a field that it declares, an ancestor of one, or a field in a map without rules for its
 * members. */
static bool is_known(const struct gs_schema *schema, const struct gs_path *path) {
    bool known = gs_schema_find(schema, path) != NULL || gs_expiry_is_at(path);
    for (uint32_t i = 0; i < schema->count && !known; i++) {
        known = gs_schema_rule_is_below(&schema->fields[i], path);
    }
    struct gs_path above = *path;
    while (!known && above.depth > 1) {
        above.depth--;
        const struct gs_schema_field *rule = gs_schema_find(schema, &above);
        bool open = rule && rule->type == GS_TYPE_MAP;
        for (uint32_t i = 0; i < schema->count && open; i++) {
            open = !gs_schema_rule_is_below(&schema->fields[i], &above);
        }
        known = open;
    }
    return known;
}

static int validate_known(const struct validation *validation, const struct gs_path *path) {
    return !validation->schema->closed || is_known(validation->schema, path)
               ? 0
               : violate(validation->violations, "closed", path, "is not a field of this type");
}

static bool implies_map(const struct gs_schema *schema, const struct gs_path *path) {
    return !gs_schema_find(schema, path) && gs_schema_declares_map(schema, path);
}

/* Rules apply to the fields of maps. Another value in place of such a map would bypass them, and block their fields. */
static int violate_map(const struct validation *validation, const struct gs_path *path, int type) {
    return violate(validation->violations, "type", path,
                   "is a %s; the schema requires a map, because it has rules for nested fields", gs_type_name(type));
}

/* A field from before the schema keeps its type here, too, unless it is a register. */
static int validate_new_container(const struct validation *validation, const struct gs_change *change) {
    int type = gs_change_type(change);
    if (type == 0 || type == GS_TYPE_MAP || validation->rules[change->path.depth] || gs_change_is_marker(change) ||
        !gs_schema_declares_map(validation->schema, &change->path) ||
        (type != GS_TYPE_REGISTER && gs_aggregate_field(validation->aggregate, &change->path, NULL) == type)) {
        return 0;
    }
    const struct gs_violations *violations = validation->violations;
    if (violations->count > 0 && gs_path_compare(&violations->items[violations->count - 1].path, &change->path) == 0) {
        return 0; /* the change before has reported it */
    }
    return violate_map(validation, &change->path, type);
}

static bool is_within(const struct gs_path *path, const struct gs_path *above) {
    return above->depth <= path->depth && gs_path_compare(&(struct gs_path){above->depth, path->names}, above) == 0;
}

static bool gives_up_rights(const struct gs_change *change) {
    return change->kind == GS_OP_DRAW || change->kind == GS_OP_TAKEOVER ||
           (change->kind == GS_OP_INCREMENT_BC && change->by < 0);
}

/* True if change `index` gives up the rights of a counter that the delta then unsets, as a forced unset does.
 * `*next` caches the position of the first later change that does something else; start it at 0. */
static bool precedes_removal(const struct gs_delta *delta, uint32_t index, uint32_t *next) {
    const struct gs_change *change = &delta->changes[index];
    while (*next < delta->count && (*next < index || gives_up_rights(&delta->changes[*next]))) {
        ++*next;
    }
    if (!gives_up_rights(change) || *next == delta->count || delta->changes[*next].kind != GS_OP_UNSET) {
        return false;
    }
    return is_within(&change->path, &delta->changes[*next].path);
}

/* `parent` is the rule of the map that contains the field, or NULL. */
static bool has_wrong_key(const struct gs_schema_field *parent, const struct gs_path *path) {
    int64_t integer = 0;
    return parent && parent->has_integer_keys && !gs_key_read_integer(path->names[path->depth - 1], &integer);
}

static int violate_keys(struct gs_violations *violations, const struct gs_path *path) {
    const struct gs_violation *last = violations->count > 0 ? &violations->items[violations->count - 1] : NULL;
    return last && strcmp(last->rule, "keys") == 0 && gs_path_compare(&last->path, path) == 0
               ? 0
               : violate(violations, "keys", path, "is in a map whose keys must be integers");
}

/* A member from before the schema can still change. */
static int validate_new_keys(const struct validation *validation, const struct gs_change *change) {
    for (struct gs_path path = {2, change->path.names}; path.depth <= change->path.depth; path.depth++) {
        if (has_wrong_key(validation->rules[path.depth - 1], &path) &&
            gs_aggregate_field(validation->aggregate, &path, NULL) == 0) {
            return violate_keys(validation->violations, &path);
        }
    }
    return 0;
}

static bool is_under_wrong_key(const struct gs_schema *schema, const struct gs_path *path) {
    return path->depth > 1 &&
           has_wrong_key(gs_schema_find(schema, &(struct gs_path){path->depth - 1, path->names}), path);
}

static int take_change(struct validation *validation, const struct gs_change *change, bool is_removal) {
    if (gs_path_is_timer(&change->path)) {
        return 0;
    }
    int error = add_along(validation, change);
    if (change->kind == GS_OP_UNSET) {
        return error; /* add_removed adds the fields below it */
    }
    error = error != 0 || is_removal ? error : validate_new_keys(validation, change);
    if (validation->rules[change->path.depth]) {
        return error;
    }
    return error != 0 || is_removal || change->path.depth == 0 ? error : validate_known(validation, &change->path);
}

/* Adds each old field below an unset once, however many unsets remove it. Sorting puts a path before those below it. */
static int add_removed(struct validation *validation, const struct gs_delta *delta) {
    struct gs_arena *arena = validation->violations->arena;
    struct item *unsets = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        if (change->kind == GS_OP_UNSET && !gs_path_is_timer(&change->path)) {
            if (gs_arena_grow(arena, &unsets, count, &capacity, 2, sizeof(*unsets)) != 0) {
                return GS_ENOMEM;
            }
            unsets[count++] = (struct item){.path = change->path, .change = change};
        }
    }
    struct item *spare = count > 1 ? gs_arena_alloc(arena, count / 2 * sizeof(*spare)) : NULL;
    if (count > 1 && !spare) {
        return GS_ENOMEM;
    }
    sort_items(unsets, count, spare);
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        if (i == 0 || !is_within(&unsets[i].path, &validation->change->path)) {
            validation->change = unsets[i].change;
            error = gs_aggregate_visit_fields(validation->aggregate, &unsets[i].path, add_below, validation);
        }
    }
    return error;
}

static int validate_items(struct validation *validation) {
    struct item *spare = gs_arena_alloc(validation->violations->arena, validation->count / 2 * sizeof(*spare));
    if (!spare) {
        return GS_ENOMEM;
    }
    sort_items(validation->items, validation->count, spare);
    int error = 0;
    for (uint32_t i = 0; i < validation->count && error == 0;) {
        const struct group group = find_group(validation, i);
        error = validate_group(validation, &group);
        i += group.count;
    }
    gs_buffer_close(&validation->before);
    gs_buffer_close(&validation->after);
    return error;
}

/* Adds the fields that are required when an aggregate is created. */
static int add_required(struct validation *validation) {
    int error = 0;
    for (uint32_t i = 0; i < validation->schema->count && error == 0; i++) {
        const struct gs_schema_field *rule = &validation->schema->fields[i];
        bool one = rule->required;
        for (uint32_t j = 0; j < rule->path.depth; j++) {
            one = one && !gs_slice_is(rule->path.names[j], "*");
        }
        struct gs_path path = rule->path;
        error = one ? gs_schema_resolve_path(validation->schema, validation->aggregate, validation->violations->arena,
                                             &path)
                    : 0;
        error = one && error == 0 ? add_item(validation, rule, &path, path.depth) : error;
    }
    return error;
}

static bool unsets_root(const struct gs_change *change) {
    return change->kind == GS_OP_UNSET && change->path.depth == 0;
}

/* True if the delta removes the whole aggregate and adds nothing. A deletion first draws and spends its writer's
 * rights. */
static bool takes_all(const struct gs_delta *delta) {
    bool all = delta->count > 0 && unsets_root(&delta->changes[delta->count - 1]);
    for (uint32_t i = 0; i < delta->count && all; i++) {
        all = unsets_root(&delta->changes[i]) || gives_up_rights(&delta->changes[i]) ||
              gs_change_marks_deletion(&delta->changes[i]);
    }
    return all;
}

static int validate_delta(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                          const struct gs_delta *delta, gs_gained_fn gained, void *context,
                          struct gs_violations *violations, bool is_accepted) {
    struct validation validation = {.schema = schema,
                                    .aggregate = aggregate,
                                    .delta = delta,
                                    .is_accepted = is_accepted,
                                    .gained = gained,
                                    .context = context,
                                    .violations = violations};
    struct gs_delta unnamed = *delta;
    if (gs_delta_name(delta).length > 0) { /* its marker is not a field */
        unnamed.changes++;
        unnamed.count--;
        delta = &unnamed;
    }
    while (unnamed.count > 0 && gs_change_is_marker(&unnamed.changes[unnamed.count - 1])) { /* imported names */
        unnamed.count--;
        delta = &unnamed;
    }
    if (delta->count == 0 || takes_all(delta)) {
        return 0;
    }
    validation.unset_depth = UINT32_MAX;
    for (const struct gs_change *change = delta->changes; change < delta->changes + delta->count; change++) {
        if (change->kind == GS_OP_UNSET && change->path.depth < validation.unset_depth &&
            !gs_expiry_is_at(&change->path)) {
            validation.unset_depth = change->path.depth;
        }
    }
    for (uint32_t i = 0; i < schema->count && !is_accepted; i++) {
        validation.entry_depths |= 1U << find_entry_depth(&schema->fields[i]);
    }
    validation.preview = gs_preview_new(aggregate, delta);
    int error = validation.preview ? 0 : GS_ENOMEM;
    if (error == 0 && !gs_aggregate_exists(aggregate)) {
        error = add_required(&validation);
    }
    for (uint32_t i = 0, next = 0; i < delta->count && error == 0; i++) {
        error = take_change(&validation, &delta->changes[i], precedes_removal(delta, i, &next));
        error = error != 0 ? error : validate_new_container(&validation, &delta->changes[i]);
    }
    error = error != 0 ? error : add_removed(&validation, delta);
    error = error != 0 ? error : validate_items(&validation);
    gs_preview_free(validation.preview);
    return error;
}

int gs_schema_judge(const struct gs_schema *schema, const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    gs_gained_fn gained, void *context, struct gs_violations *violations) {
    return validate_delta(schema, aggregate, delta, gained, context, violations, false);
}

int gs_schema_judge_accepted(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                             const struct gs_delta *delta, gs_gained_fn gained, void *context,
                             struct gs_violations *violations) {
    return validate_delta(schema, aggregate, delta, gained, context, violations, true);
}

static int take_field(struct validation *validation, const struct gs_path *path, int type) {
    int error = add_field(validation, path);
    error = error != 0 ? error : add_required_in(validation, path);
    error = error != 0 || type == GS_TYPE_MAP || !implies_map(validation->schema, path)
                ? error
                : violate_map(validation, path, type);
    if (error == 0 && is_under_wrong_key(validation->schema, path)) {
        error = violate_keys(validation->violations, path);
    }
    return error != 0 ? error : validate_known(validation, path);
}

/* True if the schema says anything about the field at the path, or about one below it. */
static bool reaches(const struct gs_schema *schema, const struct gs_path *path) {
    bool found = schema->closed || gs_schema_find(schema, path) || is_under_wrong_key(schema, path);
    for (uint32_t i = 0; i < schema->count && !found; i++) {
        found = gs_schema_rule_is_below(&schema->fields[i], path);
    }
    return found;
}

/* Takes the fields of the map at `depth` names that the schema reaches. The others stay packed. */
static int take_map(struct validation *validation, const struct gs_dot_map *map, struct gs_slice *names,
                    uint32_t depth) {
    const struct gs_path path = {.depth = depth + 1, .names = names};
    struct gs_map_members members = gs_map_members_begin(map, depth == 0);
    int error = 0;
    while (error == 0 && depth < GS_PATH_DEPTH_MAX && gs_map_members_next(&members)) {
        names[depth] = members.name;
        const struct gs_field *field = reaches(validation->schema, &path) ? gs_map_members_unpack(&members) : NULL;
        if (field) {
            names[depth] = gs_field_name(field);
            error = take_field(validation, &path, field->type);
        }
        if (field && error == 0 && field->type == GS_TYPE_MAP) {
            error = take_map(validation, field->store.map, names, depth + 1);
        }
    }
    return error;
}

/* A region that did not know of a rename yet can have made a second field under the new name. */
static int validate_rename(const struct validation *validation, const struct gs_rename *rename) {
    struct gs_slice first = gs_rename_resolve(rename, validation->aggregate, rename->names[0]);
    for (uint32_t i = 1; i < rename->count; i++) {
        struct gs_slice name = rename->names[i];
        if (gs_slice_compare(name, first) != 0 && gs_aggregate_has_name(validation->aggregate, name)) {
            return violate(validation->violations, "was", &(struct gs_path){.depth = 1, .names = &first},
                           "and \"/%.*s\" exist as separate fields: unset one of them", (int)name.length,
                           (const char *)name.bytes);
        }
    }
    return 0;
}

int gs_schema_judge_state(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                          struct gs_violations *violations) {
    struct validation validation = {.schema = schema, .aggregate = aggregate, .violations = violations};
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_aggregate *copy = NULL;
    if (!gs_aggregate_exists(aggregate)) {
        return 0;
    }
    if (schema->closed && gs_aggregate_is_packed(aggregate)) { /* a copy is cheaper than packing every field again */
        validation.aggregate = copy = gs_aggregate_clone(aggregate, NULL);
    }
    int error = validation.aggregate ? add_required(&validation) : GS_ENOMEM;
    for (uint32_t i = 0; i < schema->rename_count && error == 0; i++) {
        error = validate_rename(&validation, &schema->renames[i]);
    }
    error = error != 0 ? error : take_map(&validation, &validation.aggregate->root, names, 0);
    error = error != 0 ? error : validate_items(&validation);
    gs_aggregate_free(copy);
    return error;
}

int gs_value_rule_check(const struct gs_schema_field *rule, struct gs_slice value, struct gs_violations *violations) {
    const struct item item = {.rule = rule, .path = {.depth = 1, .names = &rule->declared}};
    const struct sides sides = {.type_after = value.length > 0 ? GS_TYPE_REGISTER : 0, .after = value};
    const enum gs_schema_value kind = rule->max_length > 0 ? GS_SCHEMA_STRING : rule->value;
    if (value.length == 0) {
        return validate_presence(&item, &sides, violations);
    }
    if (!is_of_kind(value, kind)) {
        return violate(violations, "value", &item.path, "must be %s", kinds[kind]);
    }
    const int error = validate_limits(&item, &sides, violations);
    return error != 0 ? error : validate_extent(&item, &sides, violations);
}
