/* Who holds the rights of bounded counters, and whether a delta takes more than its origin holds. */
#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/excerpt.h"
#include "crdt/types/type.h"

#include <globalstate/rights.h>

#include <stdlib.h>

struct visiting {
    gs_rights_fn visit;
    void *context;
    struct gs_memory memory;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

static int compare_origins(const void *a, const void *b) {
    return gs_origin_compare(a, b);
}

/* All origins in the counter's cells, sorted, each once; `origins` has room for those of every cell. */
static uint32_t list_origins(const struct gs_bounded_counter *counter, gs_origin *origins) {
    uint32_t count = 0;
    uint32_t distinct = 0;
    for (uint32_t i = 0; i < counter->rights.count; i++) {
        origins[count++] = counter->rights.list[i].from;
        origins[count++] = counter->rights.list[i].to;
    }
    for (uint32_t i = 0; i < counter->spent.count; i++) {
        origins[count++] = counter->spent.list[i].from;
    }
    for (uint32_t i = 0; i < counter->taken.count; i++) {
        origins[count++] = counter->taken.list[i].from;
        origins[count++] = counter->taken.list[i].to;
    }
    for (uint32_t i = 0; counter->pool && i < counter->pool->drawn.count; i++) {
        origins[count++] = counter->pool->drawn.list[i].from;
    }
    bool is_sorted = true; /* as it is if only one region has written the counter */
    for (uint32_t i = 1; i < count && is_sorted; i++) {
        is_sorted = gs_origin_compare(&origins[i - 1], &origins[i]) <= 0;
    }
    if (!is_sorted) {
        qsort(origins, count, sizeof(*origins), compare_origins);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (distinct == 0 || !gs_origin_equal(&origins[distinct - 1], &origins[i])) {
            origins[distinct++] = origins[i];
        }
    }
    return distinct;
}

static int visit_counter(struct visiting *visiting, const struct gs_path *path, const struct gs_field *field) {
    const struct gs_bounded_counter *counter = field->store.bounded;
    size_t room = 2 * ((size_t)counter->rights.count + counter->taken.count) + counter->spent.count + 1;
    room += counter->pool ? counter->pool->drawn.count : 0;
    size_t size = room * (sizeof(gs_origin) + sizeof(struct gs_rights_holder));
    struct gs_rights_holder few[32];
    struct gs_rights_holder *holders = size <= sizeof few ? few : gs_memory_alloc(&visiting->memory, size);
    if (!holders) {
        return GS_ENOMEM;
    }
    gs_origin *origins = (gs_origin *)(holders + room);
    uint32_t origin_count = list_origins(counter, origins);
    struct gs_rights rights = {.path = *path,
                               .bound = counter->bound,
                               .value = gs_wide_clamp(gs_bounded_counter_value(counter)),
                               .pool = gs_wide_clamp(gs_pool_left(counter->pool)),
                               .is_unset = !field->presence,
                               .holders = holders};
    for (uint32_t i = 0; i < origin_count; i++) {
        gs_wide held = gs_bounded_counter_rights_of(counter, &origins[i]);
        if (held != 0) {
            holders[rights.count++] = (struct gs_rights_holder){.origin = origins[i], .rights = gs_wide_clamp(held)};
        }
    }
    int result = visiting->visit(visiting->context, &rights);
    gs_memory_free(&visiting->memory, holders == few ? NULL : holders, size);
    return result;
}

/* A scan that is much cheaper than visit_map. */
static bool has_bounded_counter(const struct gs_dot_map *map) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    bool has = false;
    for (const struct gs_field *f = NULL; !has && (f = gs_ordered_next(&cursor));) {
        has = f->type == GS_TYPE_BOUNDED_COUNTER || (f->type == GS_TYPE_MAP && has_bounded_counter(f->store.map));
    }
    return has;
}

static int visit_map(struct visiting *visiting, const struct gs_dot_map *map, uint32_t depth) {
    int result = 0;
    const struct gs_path path = {.depth = depth + 1, .names = visiting->names};
    const struct gs_field *counter = NULL; /* the last one that was visited */
    for (const struct gs_field *f = NULL; result == 0 && (f = gs_dot_map_next_unpacked(map, f));) {
        const bool descends = f->type == GS_TYPE_MAP && has_bounded_counter(f->store.map);
        if ((!descends && (f->type != GS_TYPE_BOUNDED_COUNTER || f == counter)) || !gs_field_is_alive(f)) {
            continue;
        }
        visiting->names[depth] = gs_field_name(f);
        /* Of one name the map comes first, and paths before those that they begin. */
        counter = descends ? gs_dot_map_find_alive(map, gs_field_name(f), GS_TYPE_BOUNDED_COUNTER) : f;
        result = counter ? visit_counter(visiting, &path, counter) : 0;
        result = result == 0 && descends ? visit_map(visiting, f->store.map, depth + 1) : result;
    }
    return result;
}

int gs_aggregate_visit_rights(const struct gs_aggregate *aggregate, gs_rights_fn visit, void *context) {
    return gs_aggregate_visit_rights_below(aggregate, &(struct gs_path){.depth = 0}, visit, context);
}

int gs_aggregate_visit_rights_below(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                    gs_rights_fn visit, void *context) {
    struct visiting visiting = {.visit = visit, .context = context, .memory = gs_memory_like(&aggregate->memory)};
    const struct gs_dot_map *map = &aggregate->root;
    int result = 0;
    for (uint32_t i = 0; i < path->depth && map && result == 0; i++) {
        const struct gs_field *below = gs_dot_map_find_alive(map, path->names[i], GS_TYPE_MAP);
        struct gs_field *counter =
            i + 1 == path->depth ? gs_dot_map_find_alive(map, path->names[i], GS_TYPE_BOUNDED_COUNTER) : NULL;
        visiting.names[i] = path->names[i];
        result = counter ? visit_counter(&visiting, path, counter) : 0;
        map = below ? below->store.map : NULL;
    }
    return map && result == 0 ? visit_map(&visiting, map, path->depth) : result;
}

/* The counter that a path leads to, dead or alive, or NULL. */
static const struct gs_bounded_counter *find_counter(const struct gs_dot_map *map, const struct gs_path *path) {
    for (uint32_t i = 0; i + 1 < path->depth && map; i++) {
        const struct gs_field *below = gs_dot_map_find(map, path->names[i], GS_TYPE_MAP);
        map = below ? below->store.map : NULL;
    }
    const struct gs_field *field =
        map ? gs_dot_map_find(map, path->names[path->depth - 1], GS_TYPE_BOUNDED_COUNTER) : NULL;
    return field ? field->store.bounded : NULL;
}

int64_t gs_aggregate_rights_given(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                  const gs_origin *from, const gs_origin *to) {
    const struct gs_bounded_counter *counter = path->depth > 0 ? find_counter(&aggregate->root, path) : NULL;
    int64_t given = 0;
    for (uint32_t i = 0; counter && i < counter->rights.count; i++) {
        const struct gs_rights_cell *cell = &counter->rights.list[i];
        given = gs_origin_equal(&cell->from, from) && gs_origin_equal(&cell->to, to) ? cell->total : given;
    }
    return given;
}

/* The counter as the changes so far have left it, in `scratch`: copied when it is first asked for. NULL when out of
 * memory. */
static struct gs_field *obtain_copy(struct gs_dot_map *scratch, struct gs_memory *memory, const struct gs_dot_map *root,
                                    const struct gs_path *path, const struct gs_delta *const *deltas, uint32_t count) {
    struct gs_dot_map *map = scratch;
    for (uint32_t i = 0; i + 1 < path->depth; i++) {
        struct gs_field *below = gs_dot_map_obtain(map, memory, path->names[i], GS_TYPE_MAP);
        if (!below) {
            return NULL;
        }
        map = below->store.map;
    }
    struct gs_slice name = path->names[path->depth - 1];
    struct gs_field *copy = gs_dot_map_find(map, name, GS_TYPE_BOUNDED_COUNTER);
    if (copy) {
        return copy;
    }
    copy = gs_dot_map_obtain(map, memory, name, GS_TYPE_BOUNDED_COUNTER);
    const struct gs_bounded_counter *counter = find_counter(root, path);
    if (copy && counter) {
        union gs_store theirs = {.bounded = (struct gs_bounded_counter *)counter};
        struct gs_excerpt excerpt = gs_excerpt_open(GS_TYPE_BOUNDED_COUNTER, &theirs, memory);
        for (uint32_t i = 0; excerpt.all && i < count; i++) {
            for (uint32_t j = 0; j < deltas[i]->count; j++) {
                const struct gs_change *change = &deltas[i]->changes[j];
                if (change->kind == GS_OP_GRANT_ONCE && gs_path_compare(&change->path, path) == 0) {
                    gs_excerpt_add_lines(&excerpt, change->once);
                }
            }
        }
        return gs_excerpt_copy(&excerpt, &copy->store) == 0 ? copy : NULL;
    }
    return copy;
}

static int check_change(struct gs_field *copy, struct gs_memory *memory, const struct gs_delta *delta,
                        const struct gs_change *change) {
    /* What its origin saw of the bound has been seen here as well: only what makes a field may be below. */
    const struct gs_bounded_counter *before = copy->store.bounded;
    bool makes = change->kind == GS_OP_GRANT || change->kind == GS_OP_GRANT_ONCE;
    if (!makes && (!before || change->bound < before->bound)) {
        return GS_EOVERSPENT;
    }
    struct gs_applying applying = {
        .memory = memory, .dot = {.origin = delta->origin, .at = {delta->seq, change->index}}, .change = change};
    if (gs_type_bounded_counter.apply(&copy->store, &applying) != 0) {
        return GS_ENOMEM;
    }
    const struct gs_bounded_counter *after = copy->store.bounded;
    bool overtaken = change->kind == GS_OP_TAKEOVER && gs_bounded_counter_rights_of(after, &change->target) < 0;
    bool overdrawn = change->kind == GS_OP_DRAW && gs_pool_left(after->pool) < 0;
    return overtaken || overdrawn || gs_bounded_counter_rights_of(after, &delta->origin) < 0 ? GS_EOVERSPENT : 0;
}

int gs_aggregate_check_rights(const struct gs_aggregate *aggregate, const struct gs_delta *const *deltas,
                              uint32_t count) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct gs_dot_map scratch = {0};
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        for (uint32_t j = 0; j < deltas[i]->count && error == 0; j++) {
            const struct gs_change *change = &deltas[i]->changes[j];
            if (gs_type_of_kind((int)change->kind) == GS_TYPE_BOUNDED_COUNTER) {
                struct gs_field *copy = obtain_copy(&scratch, &memory, &aggregate->root, &change->path, deltas, count);
                error = copy ? check_change(copy, &memory, deltas[i], change) : GS_ENOMEM;
            }
        }
    }
    gs_dot_map_close(&scratch, &memory);
    return error;
}
