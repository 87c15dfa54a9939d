/* Renamed fields between clients and the state: paths, ops and documents may use any name, and documents show all. */
#include "crdt/schema/alias.h"
#include "crdt/aggregate/impl.h"
#include "crdt/encoding/number.h"
#include "crdt/schema/maps.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/schema.h>

#include <stdio.h>
#include <stdlib.h>

struct entry {
    struct gs_slice name, value;
};

static bool has_renames(const struct gs_schema *schema) {
    return schema && schema->rename_count > 0;
}

int gs_schema_resolve_path(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_arena *arena,
                           struct gs_path *path) {
    const struct gs_rename *rename = path->depth > 0 ? gs_schema_rename(schema, path->names[0]) : NULL;
    if (!rename) {
        return 0;
    }
    struct gs_slice *names = gs_arena_copy(arena, path->names, path->depth * sizeof(*names));
    if (!names) {
        return GS_ENOMEM;
    }
    names[0] = gs_rename_resolve(rename, aggregate, names[0]);
    path->names = names;
    return 0;
}

int gs_schema_store_ops(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t count) {
    bool changes = has_renames(schema) && count > 0;
    for (uint32_t i = 0; schema && i < count && !changes; i++) {
        changes = gs_op_may_set_null(&(*ops)[i]);
    }
    if (!changes) {
        return 0;
    }
    struct gs_op *copy = gs_arena_copy(arena, *ops, count * sizeof(*copy));
    int error = copy ? 0 : GS_ENOMEM;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_op *op = &copy[i];
        error = gs_schema_resolve_path(schema, aggregate, arena, &op->path);
        if (error != 0 || op->kind != GS_OP_SET) {
            continue;
        }
        if (gs_value_kind(op->value) == GS_KIND_NIL && gs_schema_declares_map(schema, &op->path)) {
            *op = (struct gs_op){.kind = GS_OP_UNSET, .path = op->path};
        } else if (op->path.depth > 0) { /* a document is left to gs_schema_store_document */
            error = gs_schema_drop_nulls(schema, &op->path, arena, &op->value);
        }
    }
    *ops = error == 0 ? copy : *ops;
    return error;
}

static int order(const void *a, const void *b) {
    return gs_slice_compare(((const struct entry *)a)->name, ((const struct entry *)b)->name);
}

/* The members of a canonical map, in the arena, with room for all names of the schema's renamed fields. */
static struct entry *list_members(const struct gs_schema *schema, struct gs_slice map, struct gs_arena *arena,
                                  uint32_t *ret_count) {
    struct gs_reader reader = gs_value_open(map);
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    struct entry *list =
        gs_arena_alloc(arena, (count + (size_t)schema->rename_count * GS_SCHEMA_NAMES_MAX) * sizeof(*list));
    for (uint32_t i = 0; i < count && list; i++) {
        list[i].name = gs_read_str(&reader, SIZE_MAX);
        list[i].value = gs_skip_value(&reader);
    }
    *ret_count = count;
    return list;
}

static void write_members(struct entry *list, uint32_t count, struct gs_buffer *out) {
    if (count > 0) {
        qsort(list, count, sizeof(*list), order);
    }
    gs_write_map(out, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_str(out, list[i].name.bytes, list[i].name.length);
        gs_buffer_append(out, list[i].value.bytes, list[i].value.length);
    }
}

static struct entry *find_member(struct entry *list, uint32_t count, struct gs_slice name) {
    for (uint32_t i = 0; i < count; i++) {
        if (gs_slice_compare(list[i].name, name) == 0) {
            return &list[i];
        }
    }
    return NULL;
}

/* Moves the member `name` to the name that `seen` stores it under. If the document has that too, the one that its
 * writer has changed counts. */
static int settle(const struct gs_rename *rename, struct gs_slice name, const struct gs_aggregate *seen,
                  struct entry *list, uint32_t *count, struct gs_problem *problem) {
    struct gs_slice place = gs_rename_resolve(rename, seen, name);
    struct entry *new = find_member(list, *count, name);
    struct entry *old = find_member(list, *count, place);
    struct gs_buffer now = {0};
    if (!new || new == old) {
        return 0;
    }
    if (!old) {
        new->name = place;
        return 0;
    }
    (void)gs_aggregate_field(seen, &(struct gs_path){.depth = 1, .names = &place}, &now);
    struct gs_slice value = gs_slice_make(now.bytes, now.length);
    bool new_stays = gs_value_same(new->value, value);
    int error = now.failed;
    if (error == 0 && !new_stays && !gs_value_same(old->value, value) && !gs_value_same(old->value, new->value)) {
        char field[GS_NAME_BYTES_MAX + 2];
        snprintf(field, sizeof(field), "/%.*s", (int)name.length, (const char *)name.bytes);
        error = gs_problem_set(problem, GS_EINVAL, field,
                               "is the same field as \"/%.*s\", and the two are set to different values",
                               (int)old->name.length, (const char *)old->name.bytes);
    }
    if (error == 0) {
        old->value = new_stays ? old->value : new->value;
        *new = list[--*count];
    }
    gs_buffer_close(&now);
    return error;
}

int gs_schema_store_document(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                             struct gs_slice *document, struct gs_problem *problem) {
    if (!has_renames(schema)) {
        return gs_schema_drop_nulls(schema, &(struct gs_path){0}, arena, document);
    }
    uint32_t count = 0;
    struct entry *list = list_members(schema, *document, arena, &count);
    int error = list ? 0 : GS_ENOMEM;
    for (uint32_t i = 0; i < schema->rename_count; i++) {
        const struct gs_rename *rename = &schema->renames[i];
        for (uint32_t j = 0; j < rename->count && error == 0; j++) {
            error = settle(rename, rename->names[j], seen, list, &count, problem);
        }
    }
    if (error != 0) {
        return error;
    }
    struct gs_buffer out = {0};
    write_members(list, count, &out);
    error = gs_value_keep(&out, arena, document);
    return error != 0 ? error : gs_schema_drop_nulls(schema, &(struct gs_path){0}, arena, document);
}

/* Each name that has no member gets the value of the first name that has one, as in gs_rename_resolve. */
static void add_names(const struct gs_rename *rename, struct entry *list, uint32_t *count) {
    const struct entry *first = NULL;
    for (uint32_t i = 0; i < rename->count && !first; i++) {
        first = find_member(list, *count, rename->names[i]);
    }
    for (uint32_t i = 0; i < rename->count && first; i++) {
        if (!find_member(list, *count, rename->names[i])) {
            list[(*count)++] = (struct entry){.name = rename->names[i], .value = first->value};
        }
    }
}

int gs_schema_add_names(const struct gs_schema *schema, struct gs_slice map, struct gs_buffer *out) {
    if (!has_renames(schema)) {
        gs_buffer_append(out, map.bytes, map.length);
        return out->failed;
    }
    struct gs_arena arena = {0};
    uint32_t count = 0;
    struct entry *list = list_members(schema, map, &arena, &count);
    for (uint32_t i = 0; i < schema->rename_count && list; i++) {
        add_names(&schema->renames[i], list, &count);
    }
    if (list) {
        write_members(list, count, out);
    }
    gs_arena_close(&arena);
    return list ? out->failed : GS_ENOMEM;
}

int gs_shown_name_compare(const void *a, const void *b) {
    return gs_slice_compare(((const struct gs_shown_name *)a)->name, ((const struct gs_shown_name *)b)->name);
}

uint32_t gs_schema_list_aliases(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                struct gs_shown_name *names, uint32_t count) {
    const struct gs_dot_map *root = &aggregate->root;
    for (uint32_t i = 0; schema && i < schema->rename_count; i++) {
        const struct gs_rename *rename = &schema->renames[i];
        for (uint32_t j = 0; j < rename->count; j++) {
            struct gs_slice name = rename->names[j];
            const struct gs_field *stored = gs_dot_map_shown(root, gs_rename_resolve(rename, aggregate, name));
            if (stored && !gs_dot_map_shown(root, name)) {
                names[count++] = (struct gs_shown_name){.name = name, .field = stored};
            }
        }
    }
    if (count > 0) {
        qsort(names, count, sizeof(*names), gs_shown_name_compare);
    }
    return count;
}

int gs_schema_write_json(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    if (!has_renames(schema)) {
        return gs_aggregate_write_json(aggregate, out);
    }
    size_t size = (size_t)schema->rename_count * GS_SCHEMA_NAMES_MAX * sizeof(struct gs_shown_name);
    struct gs_shown_name *aliases = gs_memory_alloc(NULL, size);
    if (!aliases) {
        return GS_ENOMEM;
    }
    gs_root_write_json(aggregate, aliases, gs_schema_list_aliases(schema, aggregate, aliases, 0), out);
    gs_memory_free(NULL, aliases, size);
    return out->failed;
}
