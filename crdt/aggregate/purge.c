/* Chooses the purges that a delta carries, and adapts a write on an old base to the purges since that base. */
#include <globalstate/purge.h>

#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/list/purge.h"
#include "crdt/types/purge.h"
#include "crdt/types/set_rw.h"

enum {
    DOT_BYTES_MAX = 17,
    /* No further purge is added beyond this size. The last one, with its path, stays within GS_PURGES_BYTES_MAX. */
    BYTES_ENOUGH = 64 * 1024,
    SWEEP_SHIFT = 61,    /* one in eight removals of a list searches the aggregate for lists without elements */
    SWEPT_LISTS_MIN = 32 /* fewer are left alone */
};

/* Returns the field of a change if it is worth purging, or NULL. */
static const struct gs_field *find_crowded(const struct gs_aggregate *aggregate, const struct gs_change *change) {
    const bool is_list = change->kind == GS_OP_INSERT || change->kind == GS_OP_DELETE;
    if (!is_list && change->kind != GS_OP_ADD_RW && change->kind != GS_OP_REMOVE_RW) {
        return NULL;
    }
    const struct gs_field *field =
        gs_dot_map_field_at(&aggregate->root, &change->path, is_list ? GS_TYPE_LIST : GS_TYPE_SET_RW);
    return field != NULL && (is_list ? gs_list_is_crowded(field->store.list, 1) : gs_set_rw_is_crowded(&field->store))
               ? field
               : NULL;
}

static bool clears_list(const struct gs_cleared *nodes, uint32_t count) {
    bool clears = false;
    for (uint32_t i = 0; i < count && !clears; i++) {
        clears = nodes[i].type == GS_TYPE_LIST ||
                 (nodes[i].type == GS_TYPE_MAP && clears_list(nodes[i].children, nodes[i].child_count));
    }
    return clears;
}

/* The event's number is hashed, because a regular workload may never give one aggregate a multiple of eight. */
static bool sweeps(const struct gs_delta *delta, const struct gs_change *change) {
    return change->cleared_count > 0 && (delta->seq * UINT64_C(0x9E3779B97F4A7C15)) >> SWEEP_SHIFT == 0 &&
           clears_list(change->cleared, change->cleared_count);
}

bool gs_aggregate_wants_purge(const struct gs_aggregate *aggregate, const struct gs_delta *delta) {
    bool wants = false;
    for (uint32_t i = 0; i < delta->count && !wants; i++) {
        wants = find_crowded(aggregate, &delta->changes[i]) != NULL || sweeps(delta, &delta->changes[i]);
    }
    return wants;
}

struct purges {
    struct gs_arena *arena;
    struct gs_change *items;
    uint32_t count, capacity;
    size_t bytes; /* an upper bound of their encoding */
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

static bool has_path(const struct purges *purges, const struct gs_path *path) {
    bool has = false;
    for (uint32_t i = 0; i < purges->count && !has; i++) {
        has = gs_path_compare(&purges->items[i].path, path) == 0;
    }
    return has;
}

/* Also adds a purge without dots, which records that the field was examined. */
static int add(struct purges *purges, const struct gs_path *path, const struct gs_field *field) {
    const bool is_list = field->type == GS_TYPE_LIST;
    struct gs_change purge = {.kind = (enum gs_op_kind)(is_list ? GS_KIND_PURGE_POSITIONS : GS_KIND_PURGE_MEMBERS),
                              .index = UINT32_MAX};
    int error = is_list ? gs_list_plan_purge(field->store.list, GS_PURGE_DOTS_MAX, purges->arena, &purge)
                        : gs_set_rw_plan_purge(&field->store, purges->arena, &purge);
    if (error != 0 || gs_path_copy(path, purges->arena, &purge.path) != 0 ||
        gs_arena_grow(purges->arena, &purges->items, purges->count, &purges->capacity, 2, sizeof purge) != 0) {
        return GS_ENOMEM;
    }
    purges->items[purges->count++] = purge;
    purges->bytes += DOT_BYTES_MAX * ((size_t)purge.dot_count + purge.id_count + path->depth + 1);
    for (uint32_t i = 0; i < path->depth; i++) {
        purges->bytes += path->names[i].length;
    }
    return 0;
}

/* Adds the lists that have positions and no elements. No write may ever touch a removed list again. */
static int sweep(struct purges *purges, const struct gs_dot_map *map, uint32_t depth) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    int error = 0;
    for (const struct gs_field *field = NULL;
         error == 0 && purges->bytes < BYTES_ENOUGH && (field = gs_ordered_next(&cursor)) != NULL;) {
        purges->names[depth] = gs_field_name(field);
        if (field->type == GS_TYPE_MAP && depth + 1 < GS_PATH_DEPTH_MAX) {
            error = sweep(purges, field->store.map, depth + 1);
        } else if (field->type == GS_TYPE_LIST && gs_list_alive(field->store.list) == 0 &&
                   !gs_list_is_empty(field->store.list)) {
            error = add(purges, &(struct gs_path){depth + 1, purges->names}, field);
        }
    }
    return error;
}

int gs_aggregate_add_purges(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_delta *delta) {
    struct purges purges = {.arena = arena};
    bool has_sweep = false;
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0 && purges.bytes < BYTES_ENOUGH; i++) {
        const struct gs_field *field = find_crowded(aggregate, &delta->changes[i]);
        const struct gs_path *path = &delta->changes[i].path;
        error = field != NULL && !has_path(&purges, path) ? add(&purges, path, field) : 0;
        has_sweep = has_sweep || sweeps(delta, &delta->changes[i]);
    }
    if (error == 0 && has_sweep) {
        const uint32_t count = purges.count;
        error = sweep(&purges, &aggregate->root, 0);
        purges.count = purges.count - count < SWEPT_LISTS_MIN && purges.bytes < BYTES_ENOUGH ? count : purges.count;
    }
    uint32_t count = delta->attempt_count;
    if (error != 0 || purges.count == 0 || count + purges.count > GS_CHANGES_PER_DELTA_MAX) {
        return error;
    }
    struct gs_change *all = gs_arena_alloc(arena, ((size_t)count + purges.count) * sizeof *all);
    if (all == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        all[i] = delta->attempts[i];
    }
    for (uint32_t i = 0; i < purges.count; i++) {
        all[count] = purges.items[i];
        count += purges.items[i].dot_count > 0;
    }
    delta->attempts = all;
    delta->attempt_count = count;
    return 0;
}

/* An unset takes the removes at and below its path with it. */
static void drop_missed(struct gs_aggregate *base, const struct gs_path *path) {
    static const int types[] = {GS_TYPE_MAP, GS_TYPE_SET_RW};
    if (path->depth == 0) {
        gs_dot_map_close(&base->missed->removes, &base->memory);
        base->missed->removes = (struct gs_dot_map){0};
        return;
    }
    struct gs_dot_map *parent = (struct gs_dot_map *)gs_dot_map_parent(&base->missed->removes, path);
    for (size_t i = 0; parent != NULL && i < sizeof types / sizeof *types; i++) {
        struct gs_field *field = gs_dot_map_find(parent, path->names[path->depth - 1], types[i]);
        if (field != NULL) {
            gs_dot_map_detach(parent, &base->memory, field);
            gs_field_free(field, &base->memory);
        }
    }
}

int gs_aggregate_note_missed(struct gs_aggregate *base, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_UNSET && base->missed != NULL) {
            drop_missed(base, &change->path);
        } else if (change->kind == GS_OP_REMOVE_RW) {
            const struct gs_applying applying = {
                .memory = &base->memory, .dot = {delta->origin, {delta->seq, change->index}}, .change = change};
            base->missed = base->missed != NULL ? base->missed : gs_memory_zalloc(&base->memory, sizeof *base->missed);
            error = base->missed != NULL ? gs_dot_map_apply(&base->missed->removes, &applying) : GS_ENOMEM;
        }
    }
    return error;
}

static bool mentions(const struct gs_dot_map *root, const struct gs_change *add) {
    const struct gs_field *field = gs_dot_map_field_at(root, &add->path, GS_TYPE_SET_RW);
    return field != NULL && gs_set_rw_mentions(&field->store, add->value);
}

static const struct gs_list *find_list(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *field = gs_dot_map_field_at(root, path, GS_TYPE_LIST);
    return field != NULL ? field->store.list : NULL;
}

int gs_preparing_follow_purges(struct gs_preparing *preparing, const struct gs_context *seen) {
    const struct gs_stamp *stamp = preparing->stamp;
    struct gs_change *changes = preparing->changes;
    uint32_t count = 0;
    for (uint32_t i = 0; i < preparing->count; i++) {
        const bool is_defeated = changes[i].kind == GS_OP_ADD_RW && stamp->base->missed != NULL &&
                                 mentions(&stamp->base->missed->removes, &changes[i]) &&
                                 !mentions(preparing->root, &changes[i]);
        changes[count] = changes[i];
        count += !is_defeated;
    }
    preparing->count = count;
    int error = 0;
    for (uint32_t first = 0, end = 1; first < count && error == 0; first = end++) {
        const struct gs_path *path = &changes[first].path;
        if (changes[first].kind != GS_OP_INSERT) {
            continue;
        }
        while (end < count && gs_path_compare(&changes[end].path, path) == 0) {
            end++;
        }
        const struct gs_list_rebasing rebasing = {.base = find_list(&stamp->base->root, path),
                                                  .now = find_list(preparing->root, path),
                                                  .seen = seen,
                                                  .event = {stamp->origin, {stamp->seq, 0}},
                                                  .changes = &changes[first],
                                                  .count = end - first};
        error = gs_list_rebase(&rebasing, preparing->arena);
    }
    return error;
}
