/* Finds the places where omitting the watched events does not fully reverse their changes.
 *
 * A remaining change may have moved what it replaced or removed. If its writer's replica of the twin has something else
 * there than the real one had, a value can be lost or doubled. Only the paths of watched changes are compared. */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/twin/impl.h"
#include "crdt/types/board.h"
#include "crdt/types/log_store.h"

#include <globalstate/once.h>

static const char overwritten[] = "overwritten";
static const char removed[] = "removed";
static const char absent_object[] = "absent_object";
static const char aggregate_gone[] = "aggregate_gone";

static int compare_paths(const void *a, const void *b) {
    return gs_path_compare(a, b);
}

static int compare_places(const void *a, const void *b) {
    const struct gs_uncertainty *left = a;
    const struct gs_uncertainty *right = b;
    const int order = gs_path_compare(&left->path, &right->path);
    return order != 0 ? order : strcmp(left->reason, right->reason);
}

/* Adds a copy of `item`, which is its own key, unless the collection has it. */
static void add_once(struct gs_twin *twin, struct gs_ordered *items, gs_ordered_compare_fn compare, const void *item,
                     size_t size) {
    if (gs_ordered_find(items, compare, item) == NULL) {
        void *copy = gs_arena_copy(&twin->arena, item, size);
        gs_twin_check(twin, copy != NULL ? gs_ordered_insert(items, NULL, compare, copy, copy) : GS_ENOMEM);
    }
}

static void add_place(struct gs_twin *twin, const struct gs_path *path, const char *reason) {
    const struct gs_uncertainty place = {*path, reason};
    add_once(twin, &twin->places, compare_places, &place, sizeof place);
}

/* --- the watched paths --- */

static bool is_expiry_time(const struct gs_path *path) {
    return path->depth == 1 && gs_expiry_is_at(path);
}

void gs_twin_watch(struct gs_twin *twin, const struct gs_change *changes, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (!is_expiry_time(&changes[i].path) && !gs_change_is_marker(&changes[i])) {
            add_once(twin, &twin->watched, compare_paths, &changes[i].path, sizeof changes->path);
        }
    }
}

/* False if either is NULL. */
static bool is_within(const struct gs_path *path, const struct gs_path *outer) {
    return path != NULL && outer != NULL && path->depth >= outer->depth &&
           gs_path_compare(&(struct gs_path){outer->depth, path->names}, outer) == 0;
}

/* True if a watched change is at `path` or above it. */
static bool is_covered(const struct gs_twin *twin, const struct gs_path *path) {
    bool any = false;
    for (struct gs_path above = {0, path->names}; above.depth <= path->depth && !any; above.depth++) {
        any = gs_ordered_find(&twin->watched, compare_paths, &above) != NULL;
    }
    return any;
}

static bool is_watched(const struct gs_twin *twin, const struct gs_path *path) {
    return is_covered(twin, path) || is_within(gs_ordered_after(&twin->watched, compare_paths, path), path);
}

/* --- what a change replaces or removes --- */

static void write_entries(const struct gs_log_store *log, const gs_dot *ids, uint32_t count, struct gs_buffer *out) {
    for (uint32_t i = 0, index = 0; i < count; i++) {
        const struct gs_log_entry *entry = gs_log_store_find(log, &ids[i], &index);
        if (entry != NULL) {
            const struct gs_slice value = gs_log_store_value(log, entry);
            gs_buffer_append(out, value.bytes, value.length);
        }
    }
}

static void write_trimmed(const struct gs_log_store *log, const struct gs_change *append, struct gs_buffer *out) {
    const uint32_t added = gs_change_last_index(append) - append->index + 1;
    const uint32_t hidden = gs_log_store_hidden(log);
    struct gs_log_cursor cursor = gs_log_cursor_at(log, hidden);
    for (uint32_t left = gs_log_store_count(log) - hidden; left > 0 && left + added > append->keep; left--) {
        write_entries(log, &gs_log_cursor_next(&cursor)->place.dot, 1, out);
    }
}

/* Appends bytes that identify what `change` replaces or removes in `root`, or none if that is nothing. */
static void write_target(const struct gs_twin *twin, const struct gs_dot_map *root, const struct gs_change *change,
                         struct gs_buffer *out) {
    const struct gs_field *field = change->path.depth > 0 ? gs_dot_map_shown_at(root, &change->path) : NULL;
    const int type = field != NULL && field->type == gs_change_type(change) ? field->type : 0;
    struct gs_member member;
    if (type == GS_TYPE_SET || type == GS_TYPE_SET_RW) {
        gs_buffer_append(out, "x", gs_field_ops(field)->has(&field->store, change->value));
    } else if (type == GS_TYPE_LIST) {
        for (uint32_t i = 0, index = 0; i < change->dot_count; i++) {
            gs_buffer_append(out, "x", gs_twin_find_element(twin, field->store.list, &change->dots[i], &index));
        }
    } else if (type == GS_TYPE_LOG && change->kind == GS_OP_APPEND) {
        write_trimmed(field->store.own, change, out);
    } else if (type == GS_TYPE_LOG && change->kind == GS_OP_DELETE_ENTRIES) {
        write_entries(field->store.own, change->dots, change->dot_count, out);
    } else if (type == GS_TYPE_LOG) {
        write_entries(field->store.own, change->ids, change->kind == GS_OP_UPDATE ? 1 : change->id_count, out);
    } else if (type == GS_TYPE_LEADERBOARD && change->kind != GS_OP_RESET) {
        if (gs_board_find(field->store.map, change->member, &member)) {
            gs_write_int(out, gs_wide_clamp(gs_board_score(&member)));
        }
    } else if (field != NULL) {
        gs_field_ops(field)->write_value(&field->store, out);
    } else if (change->path.depth == 0 && gs_root_is_alive(root)) {
        gs_root_write_value(root, out);
    }
}

/* Adds the path of `change` if its target differs between the replicas. */
static void compare_targets(const struct gs_rerun *run, const struct gs_change *change, const char *reason) {
    struct gs_buffer real = {0};
    struct gs_buffer own = {0};
    write_target(run->twin, run->real, change, &real);
    write_target(run->twin, &run->state->root, change, &own);
    if (gs_twin_check(run->twin, real.failed != 0 ? real.failed : own.failed) &&
        (real.length != own.length || (own.length > 0 && memcmp(real.bytes, own.bytes, own.length) != 0))) {
        add_place(run->twin, &change->path, reason == aggregate_gone && own.length == 0 ? removed : reason);
    }
    gs_buffer_close(&real);
    gs_buffer_close(&own);
}

void gs_rerun_review_removal(const struct gs_rerun *run, const struct gs_path *path, bool is_replaced) {
    const char *reason = is_replaced ? overwritten : path->depth == 0 ? aggregate_gone : removed;
    struct gs_ordered_cursor cursor = gs_ordered_seek(&run->twin->watched, compare_paths, path);
    const struct gs_path *compared = NULL;
    const struct gs_path *next = is_covered(run->twin, path) ? path : gs_ordered_next(&cursor);
    for (; !is_expiry_time(path) && is_within(next, path); next = gs_ordered_next(&cursor)) {
        if (!is_within(next, compared)) {
            compare_targets(run, &(struct gs_change){.kind = GS_OP_UNSET, .path = *next}, reason);
            compared = next;
        }
    }
}

/* Returns NULL for a change that only adds to what is there. */
static const char *find_reason(const struct gs_change *change) {
    const struct gs_kind_info *kind = gs_kind_find((int)change->kind);
    if (kind->type == GS_TYPE_COUNTER || kind->type == GS_TYPE_BOUNDED_COUNTER) {
        return NULL;
    }
    switch (change->kind) {
    case GS_OP_UNSET:
        return change->path.depth == 0 ? aggregate_gone : removed;
    case GS_OP_MAKE_MAP:
    case GS_OP_CREATE:
    case GS_OP_OBSERVE:
    case GS_OP_INSERT:
    case GS_OP_RESTORE:
    case GS_OP_SCORE_BY:
    case GS_OP_STRIKE:
        return NULL;
    case GS_OP_APPEND:
        return change->keep > 0 ? removed : NULL;
    case GS_OP_REMOVE_RW:
    case GS_OP_RESET:
        return removed;
    default:
        return kind->traits & GS_KIND_TAKES ? removed : overwritten;
    }
}

/* --- absent objects --- */

static bool is_amount(int type) {
    return type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER || type == GS_TYPE_LEADERBOARD;
}

/* False if the map only leads to the field `written`, or only groups amounts and the write changes one. */
static bool is_object(const struct gs_dot_map *map, uint32_t depth, const struct gs_field *written, int written_type) {
    bool any = map->presence.count > 0;
    for (const struct gs_field *field = NULL; !any && (field = gs_level_next_shown(map, field, depth)) != NULL;) {
        any = field->type == GS_TYPE_MAP ? is_object(field->store.map, depth + 1, written, written_type)
                                         : field != written && !(is_amount(field->type) && is_amount(written_type));
    }
    return any;
}

static const struct gs_dot_map *find_map(const struct gs_dot_map *root, const struct gs_path *path) {
    if (path->depth == 0) {
        return gs_root_is_alive(root) ? root : NULL;
    }
    const struct gs_field *field = gs_dot_map_shown_at(root, path);
    return field != NULL && field->type == GS_TYPE_MAP ? field->store.map : NULL;
}

/* Adds the innermost object around the change that only the real replica has. */
static void review_objects(const struct gs_rerun *run, const struct gs_change *change) {
    struct gs_path path = {gs_expiry_is_at(&change->path) ? 1 : change->path.depth, change->path.names};
    while (path.depth-- > 0 && find_map(&run->state->root, &path) == NULL) {
        const struct gs_dot_map *real = find_map(run->real, &path);
        if (real != NULL && is_watched(run->twin, &path) &&
            is_object(real, path.depth, gs_dot_map_shown_at(run->real, &change->path), gs_change_type(change))) {
            add_place(run->twin, &path, absent_object);
            return;
        }
    }
}

void gs_rerun_review_write(const struct gs_rerun *run, const struct gs_change *change) {
    if (gs_ordered_is_empty(&run->twin->watched) || is_expiry_time(&change->path) || gs_change_is_marker(change)) {
        return;
    }
    const char *reason = find_reason(change);
    if (reason != NULL && is_watched(run->twin, &change->path)) {
        compare_targets(run, change, reason);
    }
    if (gs_rerun_creates_field(run, change)) {
        review_objects(run, change);
    }
}

/* --- concurrent changes --- */

/* A watched change has superseded this write, so the twin restores it, unless a concurrent change supersedes it too. */
struct restored {
    gs_dot dot;
    const struct gs_path *path;
};

struct race {
    struct gs_twin *twin;
    struct gs_ordered restored;
    const struct gs_change *change;
};

static int add_restored(void *context, const gs_origin *origin, gs_point at) {
    struct race *race = context;
    const struct restored restored = {{.origin = *origin, .at = at}, &race->change->path};
    add_once(race->twin, &race->restored, gs_dot_order, &restored, sizeof restored);
    return race->twin->error;
}

static int review_superseded(void *context, const gs_origin *origin, gs_point at) {
    const struct race *race = context;
    const struct gs_path *path = &race->change->path;
    const struct restored *found =
        gs_ordered_find(&race->restored, gs_dot_order, &(gs_dot){.origin = *origin, .at = at});
    if (found != NULL) {
        add_place(race->twin, found->path->depth > path->depth ? found->path : path, find_reason(race->change));
    }
    return race->twin->error;
}

static void visit_superseded(struct race *race, bool by_watched, gs_delta_visit_fn visit) {
    for (uint32_t i = 0; i < race->twin->count; i++) {
        const struct gs_twin_entry *entry = &race->twin->entries[i];
        for (uint32_t j = 0; (by_watched ? entry->is_watched : !entry->is_omitted) && j < entry->delta->count; j++) {
            race->change = &entry->delta->changes[j];
            if (find_reason(race->change) != NULL && !is_expiry_time(&race->change->path)) {
                (void)gs_delta_visit_claims(&(struct gs_delta){.count = 1, .changes = race->change}, visit, race);
            }
        }
    }
}

int gs_twin_visit_places(struct gs_twin *twin, const struct gs_aggregate *expired, gs_twin_place_fn visit,
                         void *context) {
    if (twin->has_concurrency) {
        struct race race = {.twin = twin};
        visit_superseded(&race, true, add_restored);
        visit_superseded(&race, false, review_superseded);
        gs_ordered_close(&race.restored, NULL);
    }
    if (expired != NULL && gs_twin_state(twin) != NULL) {
        const struct gs_rerun run = {.twin = twin, .state = twin->merged, .real = &expired->root};
        gs_rerun_review_removal(&run, &(struct gs_path){0}, false);
    }
    struct gs_ordered_cursor cursor = {.ordered = &twin->places};
    int error = twin->error;
    for (const struct gs_uncertainty *place = NULL; error == 0 && (place = gs_ordered_next(&cursor)) != NULL;) {
        error = visit(context, place);
    }
    return error;
}
