#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <stdlib.h>

struct visiting {
    gs_conflict_fn visit;
    void *context;
    struct gs_memory memory;
    const struct gs_change *met; /* NULL: everything is looked at */
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

static struct gs_conflict_value describe_entry(const struct gs_field *field, const struct gs_entry *entry) {
    const struct gs_type_ops *ops = gs_field_ops(field);
    return (struct gs_conflict_value){.op = ops->entry_op ? ops->entry_op(entry) : "set",
                                      .dot = entry->dot,
                                      .clock = entry->clock,
                                      .type = (enum gs_type)field->type,
                                      .value = gs_entry_value(entry)};
}

/* From the latest to the earliest. */
static int compare_values(const void *a, const void *b) {
    const struct gs_conflict_value *x = a;
    const struct gs_conflict_value *y = b;
    return x->clock != y->clock ? (x->clock < y->clock ? 1 : -1) : -gs_dot_compare(&x->dot, &y->dot);
}

/* Puts the shown one first. */
static void lift(struct gs_conflict_value *values, uint32_t count, const gs_dot *shown) {
    for (uint32_t i = 1; i < count; i++) {
        if (gs_dot_compare(&values[i].dot, shown) == 0) {
            struct gs_conflict_value winner = values[i];
            memmove(&values[1], &values[0], i * sizeof(*values));
            values[0] = winner;
        }
    }
}

/* Entries of one field that stand side by side. */
static int visit_rivals(struct visiting *visiting, const struct gs_path *path, const struct gs_field *field) {
    const struct gs_dot_fun *fun = &field->store.fun;
    const struct gs_type_ops *ops = gs_field_ops(field);
    size_t size = fun->count * sizeof(struct gs_conflict_value);
    struct gs_conflict_value *values = gs_memory_alloc(&visiting->memory, size);
    if (!values) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < fun->count; i++) {
        values[i] = describe_entry(field, gs_dot_fun_at(fun, i));
    }
    qsort(values, fun->count, sizeof(*values), compare_values);
    lift(values, fun->count, &ops->winner(fun)->dot);
    struct gs_conflict conflict = {
        .path = *path, .type = (enum gs_type)field->type, .rule = ops->rule, .count = fun->count, .values = values};
    int result = visiting->visit(visiting->context, &conflict);
    gs_memory_free(&visiting->memory, values, size);
    return result;
}

/* What a type finds to report in one of its stores. */
static int visit_field(struct visiting *visiting, const struct gs_path *path, const struct gs_field *field) {
    const struct gs_type_ops *ops = gs_field_ops(field);
    if (ops->visit_conflicts) {
        return ops->visit_conflicts(&field->store, path, visiting->met, &visiting->memory, visiting->visit,
                                    visiting->context);
    }
    if (!ops->rule || !ops->winner || field->store.fun.count < 2) {
        return 0;
    }
    return ops->are_rivals && !ops->are_rivals(&field->store.fun) ? 0 : visit_rivals(visiting, path, field);
}

static void note_latest(gs_dot *latest, const gs_origin *origin, gs_point at) {
    const gs_dot dot = {.origin = *origin, .at = at};
    int order = gs_point_compare(at, latest->at);
    *latest = order > 0 || (order == 0 && gs_dot_compare(&dot, latest) > 0) ? dot : *latest;
}

static void find_latest(const struct gs_cleared *cleared, gs_dot *latest) {
    for (uint32_t i = 0; i < cleared->presence_count; i++) {
        note_latest(latest, &cleared->presence[i].origin, cleared->presence[i].at);
    }
    for (uint32_t i = 0; i < cleared->dot_count; i++) {
        note_latest(latest, &cleared->dots[i].origin, cleared->dots[i].at);
    }
    for (uint32_t i = 0; i < cleared->mark_count; i++) {
        note_latest(latest, &cleared->marks[i].origin, cleared->marks[i].at);
    }
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        find_latest(&cleared->children[i], latest);
    }
}

/* One of several types under a name. Where the type keeps no clocks, its writer is the one of the greatest number: what
 * an unset would name says who they are. */
static int describe(const struct visiting *visiting, const struct gs_field *field,
                    struct gs_conflict_value *ret_value) {
    const struct gs_type_ops *ops = gs_field_ops(field);
    const struct gs_entry *entry = ops->winner ? ops->winner(&field->store.fun) : NULL;
    struct gs_conflict_value value = {.type = (enum gs_type)field->type};
    int error = 0;
    if (entry) {
        value = describe_entry(field, entry);
    } else {
        struct gs_memory memory = gs_memory_like(&visiting->memory);
        struct gs_arena arena = {.memory = &memory};
        struct gs_collecting collecting = {.arena = &arena, .left = SIZE_MAX, .leaves_rights = true};
        struct gs_cleared cleared = {0};
        error = gs_field_collect(field, &collecting, &cleared);
        if (error == 0) {
            find_latest(&cleared, &value.dot);
        }
        gs_arena_close(&arena);
    }
    value.op = "";
    *ret_value = value;
    return error;
}

/* Several types under one name. */
static int visit_types(struct visiting *visiting, const struct gs_path *path, const struct gs_dot_map *map,
                       const struct gs_field *shown) {
    struct gs_conflict_value values[GS_TYPE_COUNT];
    uint32_t count = 0;
    if (!gs_dot_map_next_type(map, shown)) {
        return 0;
    }
    for (const struct gs_field *f = shown; f; f = gs_dot_map_next_type(map, f)) {
        if (describe(visiting, f, &values[count++]) != 0) {
            return GS_ENOMEM;
        }
    }
    struct gs_conflict conflict = {
        .path = *path, .type = (enum gs_type)shown->type, .rule = "type_precedence", .count = count, .values = values};
    return visiting->visit(visiting->context, &conflict);
}

/* A scan that is much cheaper than visit_map. If it returns false, neither the map nor one below has a conflict. */
static bool may_have_conflict(const struct gs_dot_map *map) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    bool may = false;
    for (const struct gs_field *f = NULL, *before = NULL; !may && (f = gs_ordered_next(&cursor)); before = f) {
        const struct gs_type_ops *ops = gs_field_ops(f);
        may = (before && before->type < f->type && gs_slice_compare(gs_field_name(before), gs_field_name(f)) == 0) ||
              ops->visit_conflicts || (ops->winner && f->store.fun.count > 1) ||
              (f->type == GS_TYPE_MAP && may_have_conflict(f->store.map));
    }
    return may;
}

static int visit_map(struct visiting *visiting, const struct gs_dot_map *map, uint32_t depth) {
    int result = 0;
    if (!may_have_conflict(map)) {
        return 0;
    }
    for (struct gs_field *f = NULL; result == 0 && (f = gs_dot_map_next_unpacked_shown(map, f));) {
        if (depth == 0 && gs_expiry_is_name(gs_field_name(f))) {
            continue;
        }
        visiting->names[depth] = gs_field_name(f);
        struct gs_path path = {.depth = depth + 1, .names = visiting->names};
        result = visit_types(visiting, &path, map, f);
        /* A path comes before those that it begins: the map's members last. */
        for (const struct gs_field *g = f; g && result == 0; g = gs_dot_map_next_type(map, g)) {
            result = visit_field(visiting, &path, g);
        }
        if (result == 0 && f->type == GS_TYPE_MAP) {
            result = visit_map(visiting, f->store.map, depth + 1);
        }
    }
    return result;
}

int gs_aggregate_visit_conflicts(const struct gs_aggregate *aggregate, gs_conflict_fn visit, void *context) {
    struct visiting visiting = {.visit = visit, .context = context, .memory = gs_memory_like(&aggregate->memory)};
    return visit_map(&visiting, &aggregate->root, 0);
}

/* Along the path of the change; the first `known` maps on it were looked at already. */
static int visit_change(struct visiting *visiting, const struct gs_dot_map *map, uint32_t known) {
    const struct gs_path *path = &visiting->met->path;
    int result = 0;
    for (uint32_t i = 0; i < path->depth && result == 0; i++) {
        struct gs_path here = {.depth = i + 1, .names = path->names};
        const struct gs_field *shown = gs_expiry_is_at(path) ? NULL : gs_dot_map_shown(map, path->names[i]);
        if (!shown) {
            return 0;
        }
        result = i < known ? 0 : visit_types(visiting, &here, map, shown);
        for (const struct gs_field *f = shown; f && result == 0 && i + 1 == path->depth;) {
            result = visit_field(visiting, &here, f);
            f = gs_dot_map_next_type(map, f);
        }
        if (shown->type != GS_TYPE_MAP) {
            return result;
        }
        map = shown->store.map;
    }
    return result;
}

static uint32_t count_common(const struct gs_path *a, const struct gs_path *b) {
    uint32_t common = 0;
    while (common < a->depth && common < b->depth && gs_slice_compare(a->names[common], b->names[common]) == 0) {
        common++;
    }
    return common;
}

int gs_aggregate_visit_met(const struct gs_aggregate *aggregate, const struct gs_delta *delta, gs_conflict_fn visit,
                           void *context) {
    struct visiting visiting = {.visit = visit, .context = context, .memory = gs_memory_like(&aggregate->memory)};
    int result = 0;
    for (uint32_t i = 0; i < delta->count && result == 0; i++) {
        visiting.met = &delta->changes[i];
        result = visit_change(&visiting, &aggregate->root,
                              i > 0 ? count_common(&delta->changes[i - 1].path, &visiting.met->path) : 0);
    }
    return result;
}
