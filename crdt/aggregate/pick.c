/* Builds a view of selected fields. The maps on their paths are rebuilt, and everything else is shared. */
#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"

#include <globalstate/fields.h>

#include <stdlib.h>
#include <string.h>

static int compare_paths(const void *a, const void *b) {
    return gs_path_compare(*(const struct gs_path *const *)a, *(const struct gs_path *const *)b);
}

static int pick_below(const struct gs_dot_map *map, const struct gs_path *const *paths, uint32_t count, uint32_t depth,
                      struct gs_arena *arena, struct gs_dot_map *ret_map);

/* Builds a map with only its selected members. Returns NULL when out of memory. */
static struct gs_field *pick_map(const struct gs_field *field, const struct gs_path *const *paths, uint32_t count,
                                 uint32_t depth, struct gs_arena *arena) {
    struct gs_field *copy = gs_arena_alloc(arena, sizeof(*field) + field->name_length);
    struct gs_dot_map *map = gs_arena_alloc(arena, sizeof(*map));
    if (!copy || !map || pick_below(field->store.map, paths, count, depth, arena, map) != 0) {
        return NULL;
    }
    memcpy(copy, field, offsetof(struct gs_field, name) + field->name_length);
    copy->store.map = map;
    return copy;
}

/* `paths`, sorted, agree in their first `depth` names, which lead to the map, and go on. */
static int pick_below(const struct gs_dot_map *map, const struct gs_path *const *paths, uint32_t count, uint32_t depth,
                      struct gs_arena *arena, struct gs_dot_map *ret_map) {
    void **items = gs_arena_alloc(arena, ((size_t)count * GS_TYPE_COUNT + 1) * sizeof(*items));
    uint32_t picked = 0;
    if (!items) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0, end = 0; i < count; i = end) {
        struct gs_slice name = paths[i]->names[depth];
        for (end = i + 1; end < count && gs_slice_compare(paths[end]->names[depth], name) == 0;) {
            end++;
        }
        struct gs_field *field = gs_dot_map_next_named(map, name, NULL);
        bool is_way = field && field->type == GS_TYPE_MAP && paths[i]->depth > depth + 1 &&
                      !gs_dot_map_next_named(map, name, field);
        if (is_way) {
            items[picked] = pick_map(field, paths + i, end - i, depth + 1, arena);
            if (!items[picked++]) {
                return GS_ENOMEM;
            }
            continue;
        }
        for (; field; field = gs_dot_map_next_named(map, name, field)) {
            items[picked++] = field;
        }
    }
    *ret_map = (struct gs_dot_map){.presence = map->presence, .fields.one = {.items = items, .count = picked}};
    return 0;
}

const struct gs_aggregate *gs_aggregate_pick(const struct gs_aggregate *aggregate, const struct gs_path *paths,
                                             uint32_t count, struct gs_arena *arena) {
    const struct gs_path **sorted = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*sorted));
    struct gs_aggregate *picked = gs_arena_alloc(arena, sizeof(*picked));
    for (uint32_t i = 0; i < count && sorted; i++) {
        if (paths[i].depth == 0) {
            return aggregate;
        }
        sorted[i] = &paths[i];
    }
    if (!sorted || !picked) {
        return NULL;
    }
    if (count > 0) {
        qsort(sorted, count, sizeof(*sorted), compare_paths);
    }
    *picked = (struct gs_aggregate){.memory = gs_memory_like(&aggregate->memory), .context = aggregate->context};
    return pick_below(&aggregate->root, sorted, count, 0, arena, &picked->root) == 0 ? picked : NULL;
}
