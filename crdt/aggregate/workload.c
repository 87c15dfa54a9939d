#include <globalstate/workload.h>

#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/packed/pages.h"
#include "crdt/types/type.h"

enum { COPIES_MAX = 8 };

static uint64_t weigh_field(const struct gs_field *field, uint64_t limit);

static uint64_t weigh_map(const struct gs_dot_map *map, uint64_t limit) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    uint64_t weight = map->pages ? map->pages->entries : 0;
    for (const struct gs_field *field = gs_ordered_next(&cursor); field && weight <= limit;
         field = gs_ordered_next(&cursor)) {
        weight += weigh_field(field, limit - weight);
    }
    return weight;
}

static uint64_t weigh_field(const struct gs_field *field, uint64_t limit) {
    const struct gs_type_entries *entries = gs_field_ops(field)->entries;
    if (field->type == GS_TYPE_MAP) {
        return 1 + weigh_map(field->store.map, limit);
    }
    if ((field->type == GS_TYPE_REGISTER || field->type == GS_TYPE_MVREGISTER) && field->store.fun.count > 0) {
        return 1 + gs_dot_fun_at(&field->store.fun, 0)->length / GS_WORKLOAD_VALUE_BYTES;
    }
    return 1 + (entries ? entries->count(&field->store) : 0);
}

uint64_t gs_workload_of_field(const struct gs_aggregate *aggregate, const struct gs_path *path, uint64_t limit) {
    if (path->depth == 0) {
        return weigh_map(&aggregate->root, limit);
    }
    const struct gs_field *field = gs_dot_map_shown_at(&aggregate->root, path);
    return field ? weigh_field(field, limit) : 0;
}

/* Returns the field at a nonempty path, or the one into whose value the path leads, or NULL. */
static const struct gs_field *find_holder(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *field = gs_dot_map_shown(root, path->names[0]);
    for (uint32_t i = 1; i < path->depth && field && field->type == GS_TYPE_MAP; i++) {
        field = gs_dot_map_shown(field->store.map, path->names[i]);
    }
    return field;
}

/* The fields that several operations share one scratch copy of (prepare_copy.c). */
struct copies {
    const struct gs_field *fields[COPIES_MAX];
    uint32_t count;
};

static bool is_new_copy(struct copies *copies, const struct gs_field *field) {
    for (uint32_t i = 0; i < COPIES_MAX; i++) {
        if (copies->fields[i] == field) {
            return false;
        }
    }
    copies->fields[copies->count++ % COPIES_MAX] = field;
    return true;
}

/* True if the guard reads all of `field`, which is NULL for the root. A guard after a change reads a copy. */
static bool scans(const struct gs_op *op, const struct gs_field *field, bool follows_change) {
    struct gs_slice entry;
    if (!field || field->type == GS_TYPE_MAP) {
        return follows_change || !gs_require_is_about_entry(op, &entry);
    }
    return field->type != GS_TYPE_LEADERBOARD && field->type != GS_TYPE_SET;
}

void gs_workload_add_ops(struct gs_workload *workload, const struct gs_aggregate *aggregate, const struct gs_op *ops,
                         uint32_t count, uint64_t limit) {
    struct copies copies = {0};
    uint32_t first = 0;
    while (first < count && ops[first].kind == GS_OP_REQUIRE) {
        first++;
    }
    for (uint32_t i = 0; i < count && workload->replaced + workload->scanned <= limit; i++) {
        const struct gs_op *op = &ops[i];
        const bool has_field = op->path.depth > 0 && op->kind != GS_OP_INCREMENT;
        const struct gs_field *field = has_field ? find_holder(&aggregate->root, &op->path) : NULL;
        const bool replaces = op->kind == GS_OP_SET || op->kind == GS_OP_UNSET;
        if (op->path.depth > 0 && !field) {
            continue;
        }
        const bool is_copied =
            field && count - first > 1 &&
            (field->type == GS_TYPE_LIST || field->type == GS_TYPE_SET_RW || op->kind == GS_OP_CREATE);
        if (replaces || (op->kind == GS_OP_REQUIRE && scans(op, field, i > first)) ||
            (is_copied && is_new_copy(&copies, field))) {
            *(replaces ? &workload->replaced : &workload->scanned) +=
                field ? weigh_field(field, limit) : weigh_map(&aggregate->root, limit);
        }
    }
}
