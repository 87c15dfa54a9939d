/* Changes against a tree of maps: walking the path, clearing, and what an unset has to name. */
#include "crdt/dots/dot_map.h"
#include "crdt/types/type.h"

static bool has_marks(const struct gs_cleared *cleared) {
    bool found = cleared->mark_count > 0 || cleared->once || cleared->season > 0;
    for (uint32_t i = 0; i < cleared->child_count && !found; i++) {
        found = has_marks(&cleared->children[i]);
    }
    return found;
}

/* 1 if the map has a cached count, and the name is part of it. */
static uint32_t count_name(const struct gs_dot_map *map, struct gs_slice name) {
    return map->shown_count > 0 && gs_dot_map_shown(map, name);
}

/* Updates the cached count after a change of the name, and discards those of its chunks (packed/places.h). */
static void recount_name(struct gs_dot_map *map, struct gs_slice name, uint32_t counted) {
    if (map->shown_count > 0 && map->fields.chunks) {
        const uint32_t last = gs_dot_map_seek(map, name, GS_TYPE_COUNT).chunk;
        for (uint32_t c = gs_dot_map_seek(map, name, 0).chunk; c <= last; c++) {
            map->fields.chunks[c].tally = 0;
        }
    }
    map->shown_count += count_name(map, name) - counted;
}

/* Clears one field. Cancelled marks must stay even if the increments have not arrived: they make the field. */
static int clear_field(struct gs_dot_map *map, struct gs_slice name, const struct gs_cleared *cleared,
                       struct gs_memory *memory) {
    uint32_t counted = count_name(map, name);
    struct gs_field *field = has_marks(cleared) ? gs_dot_map_obtain(map, memory, name, (int)cleared->type)
                                                : gs_dot_map_find(map, name, (int)cleared->type);
    if (!field) {
        return has_marks(cleared) ? GS_ENOMEM : 0;
    }
    int error = gs_field_clear(field, cleared, memory);
    gs_dot_map_prune(map, memory, field);
    recount_name(map, name, counted);
    return error;
}

int gs_dot_map_clear(struct gs_dot_map *map, const struct gs_cleared *cleared, struct gs_memory *memory) {
    gs_dot_set_subtract(&map->presence, memory, cleared->dots, cleared->dot_count);
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        const struct gs_cleared *child = &cleared->children[i];
        int error = clear_field(map, child->name, child, memory);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

/* The change's effect on the map itself: the last name of the path led here. */
static int apply_here(struct gs_dot_map *map, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    if (change->kind == GS_OP_UNSET) {
        return change->cleared_count > 0 ? gs_dot_map_clear(map, change->cleared, applying->memory) : 0;
    }
    union gs_store store = {.map = map};
    return gs_type_map.apply(&store, applying);
}

/* True if the change must leave something behind, so that the fields on its path have to be there. */
static bool brings_something(const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    uint32_t traits = gs_kind_find((int)change->kind)->traits;
    if ((traits & GS_KIND_MARKS) || change->mark_count > 0 || change->season > 0) {
        return true;
    }
    for (uint32_t i = 0; i < change->cleared_count; i++) {
        if (has_marks(&change->cleared[i])) {
            return true;
        }
    }
    bool takes = (traits & GS_KIND_TAKES) || change->kind == GS_OP_UNSET;
    return !takes && (!applying->seen || !gs_context_contains(applying->seen, &applying->dot));
}

static int apply_below(struct gs_dot_map *map, const struct gs_applying *applying, uint32_t level, bool create) {
    const struct gs_change *change = applying->change;
    if (level == change->path.depth) {
        return apply_here(map, applying);
    }
    bool at_end = level + 1 == change->path.depth;
    struct gs_slice name = change->path.names[level];
    if (at_end && change->kind == GS_OP_UNSET) {
        int error = 0;
        for (uint32_t i = 0; i < change->cleared_count && error == 0; i++) {
            error = clear_field(map, name, &change->cleared[i], applying->memory);
        }
        return error;
    }
    int type = !at_end                        ? GS_TYPE_MAP
               : change->kind == GS_OP_CREATE ? (int)change->type
                                              : gs_type_of_kind((int)change->kind);
    uint32_t counted = count_name(map, name);
    struct gs_field *field =
        create ? gs_dot_map_obtain(map, applying->memory, name, type) : gs_dot_map_find(map, name, type);
    if (!field) {
        return create ? GS_ENOMEM : 0;
    }
    field->text = 0;
    int error = type == GS_TYPE_MAP ? apply_below(field->store.map, applying, level + 1, create)
                                    : gs_field_apply(field, applying);
    gs_dot_map_prune(map, applying->memory, field);
    recount_name(map, name, counted);
    return error;
}

int gs_dot_map_apply(struct gs_dot_map *root, const struct gs_applying *applying) {
    return apply_below(root, applying, 0, brings_something(applying));
}

/* The next field that has something to take away, collected; NULL at the end. Fields that are not shown may: hidden
 * elements of remove-wins sets. */
static const struct gs_field *collect_next(struct gs_ordered_cursor *cursor, struct gs_collecting *collecting,
                                           struct gs_cleared *ret_cleared, int *ret_error) {
    const struct gs_field *field = NULL;
    while ((field = gs_ordered_next(cursor))) {
        if (gs_field_ops(field)->clears == GS_CLEARS_MARKS && !gs_field_is_alive(field)) {
            continue; /* cancelled already: a board that went in parts has many */
        }
        *ret_error = gs_field_collect(field, collecting, ret_cleared);
        if (*ret_error != 0 || !gs_cleared_is_empty(ret_cleared)) {
            break;
        }
    }
    return field;
}

int gs_dot_map_collect(const struct gs_dot_map *map, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    uint32_t dot_count = map->presence.count;
    size_t room = (size_t)gs_dot_map_count(map) + 1;
    size_t most = collecting->left / GS_COLLECTED_NODE + 2;
    room = room < most ? room : most;
    struct gs_cleared *children = gs_arena_alloc(collecting->arena, room * sizeof(*children));
    gs_dot *dots = dot_count > 0
                       ? gs_arena_copy(collecting->arena, gs_dot_set_dots(&map->presence), dot_count * sizeof(*dots))
                       : NULL;
    if (!children || (dot_count > 0 && !dots)) {
        return GS_ENOMEM;
    }
    uint32_t count = 0;
    int error = 0;
    struct gs_ordered_cursor cursor = gs_dot_map_cursor(map);
    while (collecting->left > 0 && collect_next(&cursor, collecting, &children[count], &error) && error == 0) {
        count++;
    }
    if (error != 0) {
        return error;
    }
    ret_cleared->dots = dots;
    ret_cleared->dot_count = dot_count;
    ret_cleared->children = children;
    ret_cleared->child_count = count;
    ret_cleared->season = map->season;
    return 0;
}
