/* Seasons of a leaderboard that have ended: rebuilding one, and keeping new changes out of them. */
#include <globalstate/seasons.h>

#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/types/board.h"

static uint32_t season_at(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *board = gs_board_at(root, path);
    return board ? board->store.map->season : 0;
}

static bool is_name(const struct gs_season *season, uint32_t level, struct gs_slice name) {
    const struct gs_rename *rename = level == 0 ? gs_schema_rename(season->schema, season->path.names[0]) : NULL;
    return rename ? gs_rename_has(rename, name) : gs_slice_compare(season->path.names[level], name) == 0;
}

bool gs_season_is_over(const struct gs_season *season, const struct gs_aggregate *aggregate) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path path = {.depth = season->path.depth, .names = names};
    if (path.depth == 0) {
        return false;
    }
    memcpy(names, season->path.names, path.depth * sizeof(*names));
    const struct gs_rename *rename = gs_schema_rename(season->schema, names[0]);
    bool is_over = season_at(&aggregate->root, &path) > season->number;
    for (uint32_t i = 0; rename && i < rename->count && !is_over; i++) {
        names[0] = rename->names[i];
        is_over = season_at(&aggregate->root, &path) > season->number;
    }
    return is_over;
}

/* `node` is at the first `depth` names of the leaderboard's path. */
static bool clears_later(const struct gs_season *season, const struct gs_cleared *node, uint32_t depth) {
    if (depth == season->path.depth) {
        return node->season > season->number;
    }
    for (uint32_t i = 0; node->type == GS_TYPE_MAP && i < node->child_count; i++) {
        if (is_name(season, depth, node->children[i].name) && clears_later(season, &node->children[i], depth + 1)) {
            return true;
        }
    }
    return false;
}

static bool is_later(const struct gs_season *season, const struct gs_change *change) {
    for (uint32_t i = 0; i < change->path.depth; i++) {
        if (i == season->path.depth || !is_name(season, i, change->path.names[i])) {
            return false;
        }
    }
    for (uint32_t i = 0; i < change->cleared_count; i++) {
        if (clears_later(season, &change->cleared[i], change->path.depth)) {
            return true;
        }
    }
    return change->path.depth == season->path.depth && gs_season_of(change) > season->number;
}

/* In a rebuilt season, an empty field of this type marks a struck member. No replicated board has such a field. */
enum { STRUCK = GS_TYPE_MAX };

static bool is_in_season(const struct gs_season *season, const struct gs_change *change) {
    bool is_in = gs_op_names_member((int)change->kind) && change->season == season->number &&
                 change->path.depth == season->path.depth;
    for (uint32_t i = 0; is_in && i < change->path.depth; i++) {
        is_in = is_name(season, i, change->path.names[i]);
    }
    return is_in;
}

static bool is_struck(const struct gs_aggregate *aggregate, const struct gs_change *change) {
    const struct gs_field *board =
        gs_op_names_member((int)change->kind) ? gs_board_at(&aggregate->root, &change->path) : NULL;
    return board && gs_dot_map_find(board->store.map, change->member, STRUCK);
}

/* `first` replaces the first name of the change's path. */
static int strike_under(struct gs_aggregate *aggregate, struct gs_slice first, const struct gs_change *change) {
    struct gs_memory *memory = &aggregate->memory;
    struct gs_dot_map *map = &aggregate->root;
    struct gs_field *field = NULL;
    for (uint32_t i = 0; i < change->path.depth; i++) {
        map->shown_count = 0;
        field = gs_dot_map_obtain(map, memory, i == 0 ? first : change->path.names[i],
                                  i + 1 < change->path.depth ? GS_TYPE_MAP : GS_TYPE_LEADERBOARD);
        if (!field) {
            return GS_ENOMEM;
        }
        map = field->store.map;
    }
    gs_board_enter_season(map, memory, change->season);
    gs_board_unrank(map, memory, change->member);
    while ((field = gs_dot_map_next_named(map, change->member, NULL))) {
        gs_dot_map_detach(map, memory, field);
        gs_field_free(field, memory);
    }
    return gs_dot_map_obtain(map, memory, change->member, STRUCK) ? 0 : GS_ENOMEM;
}

/* A renamed leaderboard may have been stored under another name during the season. */
static int strike(const struct gs_season *season, struct gs_aggregate *aggregate, const struct gs_change *change) {
    const struct gs_rename *rename = gs_schema_rename(season->schema, change->path.names[0]);
    int error = rename ? 0 : strike_under(aggregate, change->path.names[0], change);
    for (uint32_t i = 0; rename && i < rename->count && error == 0; i++) {
        error = strike_under(aggregate, rename->names[i], change);
    }
    return error;
}

int gs_season_apply(const struct gs_season *season, struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    bool *ret_is_later) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    size_t size = ((size_t)delta->count + 1) * sizeof(struct gs_change);
    struct gs_change *changes = gs_memory_alloc(&memory, size);
    struct gs_delta rest = *delta;
    if (!changes) {
        return GS_ENOMEM;
    }
    rest.changes = changes;
    rest.count = 0;
    *ret_is_later = false;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (is_later(season, &delta->changes[i])) {
            *ret_is_later = true;
        } else if (!is_struck(aggregate, &delta->changes[i])) {
            changes[rest.count++] = delta->changes[i];
        }
    }
    int error = gs_aggregate_apply(aggregate, &rest);
    for (uint32_t i = 0; i < rest.count && error == 0 && !aggregate->is_erased; i++) {
        if (changes[i].kind == GS_OP_STRIKE && is_in_season(season, &changes[i])) {
            error = strike(season, aggregate, &changes[i]);
        }
    }
    gs_memory_free(&memory, changes, size);
    return error;
}

/* A season outlives its board, so the walk includes what is not visible. */
static int copy_seasons(const struct gs_dot_map *map, const struct gs_path *path, struct gs_op_list *list) {
    int error = 0;
    for (const struct gs_field *f = NULL; error == 0 && (f = gs_dot_map_next(map, f));) {
        const bool has_season = f->type == GS_TYPE_LEADERBOARD && f->store.map->season > 0;
        struct gs_path below;
        if (has_season || f->type == GS_TYPE_MAP) {
            error = gs_path_append(path, gs_field_name(f), list->arena, &below);
            error = error != 0   ? error
                    : has_season ? gs_op_list_push_integer(list, GS_OP_RESET, &below, f->store.map->season)
                                 : copy_seasons(f->store.map, &below, list);
        }
        error = error == 0 && has_season ? gs_op_list_push(list, GS_OP_UNSET, &below, (struct gs_slice){0}) : error;
    }
    return error;
}

int gs_aggregate_copy_seasons(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_op **ret_ops,
                              uint32_t *ret_count) {
    struct gs_op_list list = {.arena = arena};
    const int error = copy_seasons(&aggregate->root, &(struct gs_path){0}, &list);
    if (error == 0) {
        *ret_ops = list.ops;
        *ret_count = list.count;
    }
    return error;
}

/* Takes the members of ended seasons out of what an unset removes from `map`; `name` is the name of nodes that have
 * none. Returns the number of nodes that are left. */
static uint32_t spare_ended(const struct gs_dot_map *map, const struct gs_slice *name, const struct gs_cleared *cleared,
                            uint32_t count) {
    struct gs_cleared *nodes = (struct gs_cleared *)(uintptr_t)cleared; /* in the arena of the event */
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_cleared node = nodes[i];
        const struct gs_field *field = gs_dot_map_find(map, name ? *name : node.name, (int)node.type);
        if (field && node.type == GS_TYPE_MAP) {
            node.child_count = spare_ended(field->store.map, NULL, node.children, node.child_count);
        } else if (field && node.type == GS_TYPE_LEADERBOARD && node.season < field->store.map->season) {
            node.child_count = 0;
        }
        if (!gs_cleared_is_empty(&node)) {
            nodes[left++] = node;
        }
    }
    return left;
}

/* False if nothing is left of the unset. */
static bool spare_ended_seasons(const struct gs_dot_map *root, struct gs_change *unset) {
    const struct gs_path *path = &unset->path;
    if (path->depth == 0) {
        struct gs_cleared *all = (struct gs_cleared *)(uintptr_t)unset->cleared;
        all->child_count = spare_ended(root, NULL, all->children, all->child_count);
        return !gs_cleared_is_empty(all);
    }
    const struct gs_dot_map *map = root;
    for (uint32_t i = 0; map && i + 1 < path->depth; i++) {
        const struct gs_field *below = gs_dot_map_find(map, path->names[i], GS_TYPE_MAP);
        map = below ? below->store.map : NULL;
    }
    if (map) {
        unset->cleared_count = spare_ended(map, &path->names[path->depth - 1], unset->cleared, unset->cleared_count);
    }
    return unset->cleared_count > 0;
}

void gs_preparing_omit_ended_seasons(struct gs_preparing *preparing) {
    uint32_t left = 0;
    for (uint32_t i = 0; i < preparing->count; i++) {
        struct gs_change change = preparing->changes[i];
        bool stays = change.kind == GS_OP_UNSET ? spare_ended_seasons(preparing->root, &change)
                                                : !gs_op_names_member((int)change.kind) ||
                                                      change.season >= season_at(preparing->root, &change.path);
        if (stays) {
            preparing->changes[left++] = change;
        }
    }
    preparing->count = left;
}
