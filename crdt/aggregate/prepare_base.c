/* Compares what a write did to its base version with the writer's current state. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/purge.h>

static bool is_updated(const struct gs_log_store *seen, const struct gs_log_store *now, const gs_dot *id) {
    uint32_t index = 0;
    const struct gs_log_entry *before = gs_log_store_find(seen, id, &index);
    const struct gs_log_entry *after = before ? gs_log_store_find(now, id, &index) : NULL;
    return after && !gs_value_same(gs_log_store_value(seen, before), gs_log_store_value(now, after));
}

/* True if a log at or below the field `seen` has an entry whose value differs in `now`. Either may be NULL. */
static bool has_updated_entry(const struct gs_field *seen, const struct gs_field *now) {
    bool found = false;
    if (!seen || !now || seen->type != now->type) {
        return false;
    }
    if (seen->type == GS_TYPE_LOG) {
        struct gs_log_cursor cursor = gs_log_cursor_at(seen->store.own, 0);
        for (const struct gs_log_entry *entry; !found && (entry = gs_log_cursor_next(&cursor));) {
            found = is_updated(seen->store.own, now->store.own, &entry->place.dot);
        }
    } else if (seen->type == GS_TYPE_MAP) {
        for (const struct gs_field *f = NULL; !found && (f = gs_dot_map_next_shown(seen->store.map, f));) {
            found = has_updated_entry(f, gs_dot_map_shown(now->store.map, gs_field_name(f)));
        }
    }
    return found;
}

/* The deletion of a log entry also removes its updates, although the client has not seen them. */
static int refuse_omission(struct gs_preparing *preparing, const struct gs_path *path) {
    return gs_preparing_fail(preparing, GS_ETYPE, "", path,
                             "has an entry that this write omits, and that another write has updated since the base "
                             "version");
}

/* Returns 1 if `now` still has the entries that the change writes again, 0 if not, or an error. Of a deletion that has
 * flags (gs_value_index_mark_moved), these are only the flagged ones. */
static int has_rewritten(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *seen,
                         const struct gs_field *now, const struct gs_change *change) {
    const struct gs_type_ops *ops = gs_field_ops(seen);
    if (change->kind == GS_OP_UPDATE || op->value.length != op->count) {
        return ops->is_current(&now->store, &seen->store, change);
    }
    int result = 1;
    for (uint64_t i = 0; i < op->count && result > 0; i++) {
        if (op->value.bytes[i]) {
            const struct gs_op one = {.kind = op->kind, .path = op->path, .position = op->position + i, .count = 1};
            struct gs_change part = {.kind = change->kind, .path = change->path};
            result = ops->resolve(&seen->store, &one, &preparing->stamp->origin, preparing->arena, &part);
            result = result > 0 ? ops->is_current(&now->store, &seen->store, &part) : result;
        }
    }
    return result;
}

/* A document carries the whole value of an entry. If another writer has deleted or changed that entry since the base
 * version, writing the value would undo that. */
int gs_preparing_check_entries(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *seen,
                               const struct gs_change *change) {
    const bool rewrites = op->is_rewrite || change->kind == GS_OP_UPDATE;
    const bool omits = change->kind == GS_OP_DELETE_ENTRIES || change->kind == GS_OP_DELETE_IDS;
    if (!rewrites && !omits) {
        return 0;
    }
    const struct gs_field *now = gs_dot_map_shown_at(preparing->now, &change->path);
    now = now && now->type == seen->type ? now : NULL;
    const int result = !rewrites ? 1 : now ? has_rewritten(preparing, op, seen, now, change) : 0;
    if (result < 0) {
        return result;
    }
    if (result == 0) {
        return gs_preparing_fail(preparing, GS_ETYPE, "", &change->path,
                                 "has an entry that this write edits or moves, and that another write has changed or "
                                 "deleted since the base version");
    }
    for (uint32_t i = 0; omits && now && i < change->id_count; i++) {
        if (is_updated(seen->store.own, now->store.own, &change->ids[i])) {
            return refuse_omission(preparing, &change->path);
        }
    }
    return 0;
}

int gs_preparing_check_unset(struct gs_preparing *preparing, const struct gs_path *path) {
    const struct gs_field *seen = gs_dot_map_shown_at(&preparing->stamp->base->root, path);
    return has_updated_entry(seen, gs_dot_map_shown_at(preparing->now, path)) ? refuse_omission(preparing, path) : 0;
}

/* Returns the type that the previewed state has at `path`, or 0 or GS_ENOMEM. A root counts only with a field. */
static int find_type(struct gs_preview *preview, const struct gs_path *path) {
    if (path->depth > 0) {
        return gs_preview_field(preview, path, NULL);
    }
    struct gs_buffer names = {0};
    const int error = gs_preview_names(preview, path, &names);
    const int type = error != 0 || names.failed != 0 ? GS_ENOMEM : names.length > 1 ? GS_TYPE_MAP : 0;
    gs_buffer_close(&names);
    return type;
}

static struct gs_delta list_changes(const struct gs_preparing *preparing) {
    return (struct gs_delta){.origin = preparing->stamp->origin,
                             .seq = preparing->stamp->seq,
                             .clock = preparing->stamp->clock,
                             .count = preparing->count,
                             .changes = preparing->changes};
}

int gs_aggregate_note_rollback(struct gs_aggregate *base, const struct gs_delta *delta) {
    base->missed = base->missed ? base->missed : gs_memory_zalloc(&base->memory, sizeof(*base->missed));
    struct gs_dot_map *map = base->missed ? &base->missed->restored : NULL;
    for (const struct gs_change *change = delta->changes; map && change < delta->changes + delta->count; change++) {
        const bool adds = change->kind != GS_OP_UNSET && !(gs_kind_find((int)change->kind)->traits & GS_KIND_TAKES) &&
                          !gs_expiry_is_at(&change->path) && !gs_change_is_marker(change);
        map = &base->missed->restored;
        for (uint32_t i = 0; adds && map && i < change->path.depth; i++) {
            struct gs_field *field = gs_dot_map_obtain(map, &base->memory, change->path.names[i], GS_TYPE_MAP);
            map = field ? field->store.map : NULL;
        }
    }
    return map ? 0 : GS_ENOMEM;
}

/* Returns 1 if the write would remove other elements or members now than it does in its base, 0 if not, or an error. */
static int is_outdated(struct gs_preparing *preparing, const struct gs_change *change) {
    const int type = gs_change_type(change);
    const struct gs_type_ops *ops = gs_type_find(type);
    const struct gs_field *seen = gs_dot_map_field_at(&preparing->stamp->base->root, &change->path, type);
    const struct gs_field *now = gs_dot_map_field_at(preparing->now, &change->path, type);
    if (!seen || !now || ops->is_current) {
        return seen && now && gs_field_is_alive(now) && !ops->is_current(&now->store, &seen->store, change);
    }
    const struct gs_op op = {
        .kind = change->kind, .path = change->path, .value = change->value, .member = change->member};
    struct gs_change current = {.kind = op.kind, .path = op.path, .value = op.value, .member = op.member};
    const int result = ops->resolve(&now->store, &op, &preparing->stamp->origin, preparing->arena, &current);
    bool differs = current.dot_count != change->dot_count || current.mark_count != change->mark_count;
    for (uint32_t i = 0; !differs && i < current.dot_count; i++) {
        differs = gs_dot_compare(&current.dots[i], &change->dots[i]) != 0;
    }
    for (uint32_t i = 0; !differs && i < current.mark_count; i++) {
        differs = gs_point_compare(current.marks[i].at, change->marks[i].at) != 0;
    }
    return result > 0 ? differs : result;
}

/* A rollback restores a value under a new dot, which a removal that was resolved against the base does not name. */
int gs_preparing_check_restored(struct gs_preparing *preparing, const struct gs_aggregate *aggregate) {
    const struct gs_missed *missed = preparing->stamp->base->missed;
    if (!missed || gs_dot_map_count(&missed->restored) == 0) {
        return 0;
    }
    const struct gs_delta delta = list_changes(preparing);
    struct gs_preview *preview = gs_preview_new(aggregate, &delta);
    int result = preview ? 0 : GS_ENOMEM;
    const struct gs_change *change = delta.changes;
    for (; result == 0 && change < delta.changes + delta.count; change += result == 0) {
        if (change->path.depth > 0 && !gs_dot_map_field_at(&missed->restored, &change->path, GS_TYPE_MAP)) {
            continue;
        }
        if (change->kind == GS_OP_UNSET) {
            result = find_type(preview, &change->path);
        } else if (gs_kind_find((int)change->kind)->traits & GS_KIND_TAKES) {
            result = is_outdated(preparing, change);
        }
    }
    gs_preview_free(preview);
    preparing->number = result > 0 ? preparing->op_count : preparing->number;
    for (uint32_t i = preparing->op_count; result > 0 && i-- > 0;) {
        preparing->number = gs_path_compare(&preparing->ops[i].path, &change->path) == 0 ? i : preparing->number;
    }
    return result <= 0 ? result
                       : gs_preparing_fail(preparing, GS_ETYPE, "", &change->path,
                                           "has a value that this write removes, and that a rollback has restored "
                                           "since the base version");
}

/* The presence of a field that exists anyway is not renewed, because that would undo an unset since the base. */
int gs_preparing_keep_emptied(struct gs_preparing *preparing, const struct gs_aggregate *aggregate) {
    const struct gs_delta delta = list_changes(preparing);
    struct gs_preview *preview = NULL;
    int error = 0;
    for (uint32_t i = 0; i < preparing->op_count && error == 0; i++) {
        const struct gs_op *op = &preparing->ops[i];
        if (op->kind == GS_OP_CREATE || op->kind == GS_OP_MAKE_MAP) {
            const int wanted = op->kind == GS_OP_CREATE ? (int)op->type : GS_TYPE_MAP;
            preview = preview ? preview : gs_preview_new(aggregate, &delta);
            const int type = preview ? find_type(preview, &op->path) : GS_ENOMEM;
            preparing->number = i;
            error = type < 0 ? type : type != wanted ? gs_preparing_resolve_now(preparing, op) : 0;
        }
    }
    gs_preview_free(preview);
    return error;
}
