/* A document that leaves out a field with an initial value keeps it. The same document then creates an aggregate, and
 * changes nothing when it is sent again. */
#include "node/base/items.h"
#include "node/core/write/prepare.h"
#include "node/model/arena_take.h"

#include <globalstate/fields.h>
#include <globalstate/schema.h>

#include <string.h>

struct keeping {
    const struct gs_schema *schema;
    const struct gs_aggregate *seen;
    struct gs_arena *arena;
    struct gs_op *ops;
    uint32_t count, capacity;
};

/* True if the aggregate has a field with an initial value below the path. */
static bool has_given_below(const struct keeping *keeping, const struct gs_path *path) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    bool has = false;
    for (uint32_t i = 0; i < keeping->schema->count && !has && path->depth > 0; i++) {
        const struct gs_schema_field *field = &keeping->schema->fields[i];
        if (field->path.depth <= path->depth || !gs_schema_gives(field)) {
            continue;
        }
        const struct gs_path below = {.depth = field->path.depth, .names = names};
        memcpy(names, field->path.names, field->path.depth * sizeof *names);
        memcpy(names, path->names, path->depth * sizeof *names);
        has = gs_schema_find(keeping->schema, &below) == field && gs_aggregate_field(keeping->seen, &below, NULL) != 0;
    }
    return has;
}

static void add_op(struct keeping *keeping, const struct gs_op *op);

/* Adds an unset of each field of the map that `unset` names. */
static void unset_each(struct keeping *keeping, const struct gs_op *unset) {
    struct gs_buffer list = {0};
    gs_aggregate_names(keeping->seen, &unset->path, &list);
    for (struct gs_items each = gs_items_of(gs_arena_take(keeping->arena, &list)); gs_items_next(&each);) {
        struct gs_op op = *unset;
        struct gs_slice *names = gs_arena_alloc(keeping->arena, (unset->path.depth + 1) * sizeof *names);
        memcpy(names, unset->path.names, unset->path.depth * sizeof *names);
        names[op.path.depth++] = gs_item_text(each.value);
        op.path.names = names;
        add_op(keeping, &op);
    }
}

/* The recursion goes no deeper than a path of the schema. */
static void add_op(struct keeping *keeping, const struct gs_op *op) {
    const struct gs_schema_field *field = op->kind == GS_OP_UNSET ? gs_schema_find(keeping->schema, &op->path) : NULL;
    if (field != NULL && gs_schema_gives(field)) {
        return;
    }
    if (op->kind == GS_OP_UNSET && has_given_below(keeping, &op->path)) {
        unset_each(keeping, op);
        return;
    }
    gs_arena_grow(keeping->arena, &keeping->ops, keeping->count, &keeping->capacity, 8, sizeof *op);
    keeping->ops[keeping->count++] = *op;
}

void gs_write_keep_given(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                         const struct gs_op **ops, uint32_t *count) {
    struct keeping keeping = {.schema = schema, .seen = seen, .arena = arena};
    for (uint32_t i = 0; schema != NULL && i < *count; i++) {
        add_op(&keeping, &(*ops)[i]);
    }
    if (schema != NULL) {
        *ops = keeping.ops;
        *count = keeping.count;
    }
}
