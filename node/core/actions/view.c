#include "node/core/actions/view.h"

#include "node/core/actions/cost.h"

#include <globalstate/fields.h>
#include <globalstate/traits.h>

#include <stdlib.h>

/* A run's steps would not suffice to use more. */
enum { VALUE_BYTES_MAX = 1024 * 1024, ROOT_NAMES_MAX = 8192 };
enum { NAME_STEPS = 3 };

struct view {
    struct gs_script_source source;
    const struct gs_aggregate *aggregate;
    const struct gs_schema *schema;
    struct gs_arena *arena;
    struct gs_memory bounded; /* for the buffer of a value */
    bool is_too_large;
    uint64_t *steps;
    uint32_t lookup_steps;
};

static void *resize_bounded(void *context, void *pointer, size_t size) {
    struct view *view = context;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    view->is_too_large = view->is_too_large || size > VALUE_BYTES_MAX;
    return view->is_too_large ? NULL : realloc(pointer, size);
}

/* Moves the buffer's contents to the arena. */
static int finish_value(struct view *view, struct gs_buffer *buffer, struct gs_slice *ret_value) {
    const void *copy = buffer->failed == 0 ? gs_arena_copy(view->arena, buffer->bytes, buffer->length) : NULL;
    if (copy != NULL) {
        *ret_value = gs_slice_make(copy, buffer->length);
    }
    gs_buffer_close(buffer);
    return view->is_too_large ? GS_ETOOBIG : 0;
}

static int look_up(struct view *view, struct gs_path path, bool reads_lists, struct gs_script_found *ret_found) {
    gs_schema_resolve_path(view->schema, view->aggregate, view->arena, &path);
    *view->steps += view->lookup_steps;
    const int type = gs_aggregate_field(view->aggregate, &path, NULL);
    *ret_found = (struct gs_script_found){.kind = GS_SCRIPT_ABSENT};
    if (type == GS_TYPE_MAP) {
        ret_found->kind = GS_SCRIPT_MAP;
    } else if (!reads_lists && gs_type_has(type, GS_TRAIT_COLLECTION)) {
        ret_found->kind = GS_SCRIPT_LIST;
        ret_found->is_set = type == GS_TYPE_SET || type == GS_TYPE_SET_RW || type == GS_TYPE_LEADERBOARD;
    } else if (type != 0) {
        struct gs_buffer value = {.memory = &view->bounded};
        ret_found->kind = GS_SCRIPT_VALUE;
        (void)gs_aggregate_field(view->aggregate, &path, &value);
        return finish_value(view, &value, &ret_found->value);
    }
    return 0;
}

static int find(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    return look_up(context, *path, true, ret_found);
}

static int peek(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    return look_up(context, *path, false, ret_found);
}

static int count_entries(void *context, const struct gs_path *path, uint32_t *ret_count) {
    const struct view *view = context;
    struct gs_path stored = *path;
    gs_schema_resolve_path(view->schema, view->aggregate, view->arena, &stored);
    *ret_count = gs_aggregate_count_entries(view->aggregate, &stored);
    return 0;
}

static int compare_names(const void *left, const void *right) {
    return gs_slice_compare(*(const struct gs_slice *)left, *(const struct gs_slice *)right);
}

/* Adds the other names of renamed fields to the array of the root's stored names. */
static int add_aliases(struct view *view, struct gs_slice *array) {
    struct gs_reader reader;
    gs_reader_init(&reader, array->bytes, array->length);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    const size_t capacity = count + (size_t)view->schema->rename_count * GS_SCHEMA_NAMES_MAX;
    struct gs_slice *names = gs_arena_alloc(view->arena, capacity * sizeof *names);
    for (uint32_t i = 0; i < count; i++) {
        names[i] = gs_read_str(&reader, SIZE_MAX);
    }
    for (uint32_t i = 0; i < view->schema->rename_count; i++) {
        const struct gs_rename *rename = &view->schema->renames[i];
        for (uint32_t j = 0; j < rename->count; j++) {
            const struct gs_slice stored = gs_rename_resolve(rename, view->aggregate, rename->names[j]);
            if (gs_aggregate_field(view->aggregate, &(struct gs_path){1, &stored}, NULL) != 0) {
                names[count++] = rename->names[j];
            }
        }
    }
    qsort(names, count, sizeof *names, compare_names);
    uint32_t distinct = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (distinct == 0 || gs_slice_compare(names[distinct - 1], names[i]) != 0) {
            names[distinct++] = names[i];
        }
    }
    struct gs_buffer all = {.memory = &view->bounded};
    gs_write_array(&all, distinct);
    for (uint32_t i = 0; i < distinct; i++) {
        gs_write_str(&all, names[i].bytes, names[i].length);
    }
    return finish_value(view, &all, array);
}

static bool has_aliases(const struct view *view, const struct gs_path *path) {
    return path->depth == 0 && view->schema != NULL && view->schema->rename_count > 0;
}

/* Below the root, the sandbox has already charged for the number of names. */
static int list_names(void *context, const struct gs_path *path, struct gs_slice *ret_names) {
    struct view *view = context;
    struct gs_path stored = *path;
    struct gs_buffer names = {.memory = &view->bounded};
    const uint32_t root_names = path->depth == 0 ? gs_aggregate_count_names(view->aggregate, ROOT_NAMES_MAX + 1) : 0;
    *view->steps += view->lookup_steps + root_names * NAME_STEPS;
    if (root_names > ROOT_NAMES_MAX) {
        return GS_ETOOBIG;
    }
    gs_schema_resolve_path(view->schema, view->aggregate, view->arena, &stored);
    gs_aggregate_names(view->aggregate, &stored, &names);
    const int error = finish_value(view, &names, ret_names);
    return error == 0 && has_aliases(view, path) ? add_aliases(view, ret_names) : error;
}

static int read_values(void *context, const struct gs_path *path, struct gs_slice first, uint32_t limit,
                       struct gs_slice *ret_values) {
    struct view *view = context;
    struct gs_path stored = *path;
    struct gs_buffer values = {0};
    gs_schema_resolve_path(view->schema, view->aggregate, view->arena, &stored);
    if (!has_aliases(view, path)) { /* otherwise the script sees other names than those of the stored members */
        gs_aggregate_small_values(view->aggregate, &stored, first, limit, &values);
    }
    if (values.length == 0) { /* The map can also have lost its members while the run was paused. */
        gs_buffer_append(&values, &(uint16_t){0}, sizeof(uint16_t));
    }
    return finish_value(view, &values, ret_values);
}

const struct gs_script_source *gs_action_view(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                                              struct gs_arena *arena, uint64_t *steps) {
    struct view *view = gs_arena_alloc(arena, sizeof *view);
    *view = (struct view){.source = {view, find, list_names, peek, count_entries, read_values},
                          .aggregate = aggregate,
                          .schema = schema,
                          .arena = arena,
                          .lookup_steps = gs_action_price_lookup(aggregate),
                          .bounded = {.resize = resize_bounded, .context = view}};
    view->steps = steps;
    return &view->source;
}

void gs_action_view_move(const struct gs_script_source *source, const struct gs_aggregate *aggregate,
                         const struct gs_schema *schema) {
    struct view *view = source->context;
    view->aggregate = aggregate;
    view->schema = schema;
}
