#include <globalstate/workload.h>

#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/packed/pages.h"
#include "crdt/types/type.h"

enum {
    COPIES_MAX = 8,
    UNSET_PASSES = 2, /* among other operations, an unset copies a collection and then empties the copy */
    SET_PASSES = 3,   /* a set also removes each member with a change of its own */
    /* Each of these takes about as long as copying one field. */
    COPIED_BYTES = 4096,
    COMPARED_BYTES = 10,
    COPIED_LIST_ELEMENTS = 8,
    DROPPED_SCORES = 6,
    DIFF_COMPARISONS = 8
};

/* Returns the value of a register, or an empty slice for any other field. */
static struct gs_slice find_value(const struct gs_field *field) {
    const bool is_register = field->type == GS_TYPE_REGISTER || field->type == GS_TYPE_MVREGISTER;
    return is_register && field->store.fun.count > 0 ? gs_entry_value(gs_dot_fun_at(&field->store.fun, 0))
                                                     : (struct gs_slice){0};
}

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
    return 1 + (entries ? entries->count(&field->store) : find_value(field).length / COPIED_BYTES);
}

uint64_t gs_workload_of_field(const struct gs_aggregate *aggregate, const struct gs_path *path, uint64_t limit) {
    if (path->depth == 0) {
        return weigh_map(&aggregate->root, limit);
    }
    const struct gs_field *field = gs_dot_map_shown_at(&aggregate->root, path);
    return field ? weigh_field(field, limit) + find_value(field).length / GS_WORKLOAD_VALUE_BYTES : 0;
}

uint64_t gs_workload_of_map_scan(const struct gs_aggregate *aggregate, const struct gs_path *path) {
    const struct gs_field *field = gs_dot_map_shown_at(&aggregate->root, path);
    const struct gs_dot_map *map = field && field->type == GS_TYPE_MAP ? field->store.map : NULL;
    if (!map || !map->pages) {
        return map ? gs_ordered_count(&map->fields) : 0;
    }
    /* Pages outlast their fields. Counting the empty ones would make a map cost more than it does unpacked. */
    const struct gs_pages *pages = map->pages;
    return gs_ordered_count(&map->fields) + (pages->count < pages->fields ? pages->count : pages->fields);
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

/* A guard that follows a change reads a copy of the map. */
static uint64_t weigh_map_guard(const struct gs_op *op, const struct gs_dot_map *map, bool follows_change,
                                uint64_t limit) {
    struct gs_slice entry;
    return follows_change || !gs_require_is_about_entry(op, &entry) ? weigh_map(map, limit) : 0;
}

static uint64_t weigh_guard(const struct gs_op *op, const struct gs_field *field, bool follows_change, uint64_t limit) {
    const struct gs_slice value = find_value(field);
    if (field->type == GS_TYPE_MAP) {
        return weigh_map_guard(op, field->store.map, follows_change, limit);
    }
    if (value.length > 0 && !gs_is_scalar(value)) {
        return value.length / COMPARED_BYTES;
    }
    return field->type == GS_TYPE_LEADERBOARD || field->type == GS_TYPE_SET ? 0 : weigh_field(field, limit);
}

/* Replacing a list or a log may compare each old element with each new one. */
static uint64_t weigh_diff(const struct gs_op *op, const struct gs_field *field) {
    struct gs_reader reader;
    if (op->kind != GS_OP_SET || (field->type != GS_TYPE_LIST && field->type != GS_TYPE_LOG)) {
        return 0;
    }
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    return weigh_field(field, 0) * gs_read_array(&reader, UINT32_MAX) / DIFF_COMPARISONS;
}

static uint64_t weigh_copy(const struct gs_op *op, const struct gs_field *field, struct copies *copies,
                           uint64_t limit) {
    const bool is_copied = field->type == GS_TYPE_LIST || field->type == GS_TYPE_SET_RW || op->kind == GS_OP_CREATE;
    if (!is_copied || !is_new_copy(copies, field)) {
        return 0;
    }
    return weigh_field(field, limit) / (field->type == GS_TYPE_LIST ? COPIED_LIST_ELEMENTS : 1);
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
        if (replaces && (field || op->path.depth == 0)) {
            const uint64_t weight = field ? weigh_field(field, limit) : weigh_map(&aggregate->root, limit);
            const uint64_t passes = op->kind == GS_OP_SET ? SET_PASSES : count - first > 1 ? UNSET_PASSES : 0;
            workload->replaced += weight;
            workload->scanned += (weight > 1 ? passes * weight : 0) + (field ? weigh_diff(op, field) : 0);
        } else if (op->path.depth == 0 && op->kind == GS_OP_REQUIRE) {
            workload->scanned += weigh_map_guard(op, &aggregate->root, i > first, limit);
        } else if (field && op->kind == GS_OP_REQUIRE) {
            workload->scanned += weigh_guard(op, field, i > first, limit);
        } else if (field && op->kind == GS_OP_RESET) {
            workload->scanned += weigh_field(field, limit) / DROPPED_SCORES;
        } else if (field && count - first > 1) {
            workload->scanned += weigh_copy(op, field, &copies, limit);
        }
    }
}
