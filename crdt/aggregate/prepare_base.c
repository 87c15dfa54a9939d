/* Compares what a write did to its base version with the writer's current state. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/encoding/number.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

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

/* The presence of a field that exists anyway is not renewed, because that would undo an unset since the base. */
int gs_preparing_keep_emptied(struct gs_preparing *preparing, const struct gs_aggregate *aggregate) {
    const struct gs_stamp *stamp = preparing->stamp;
    const struct gs_delta delta = {.origin = stamp->origin,
                                   .seq = stamp->seq,
                                   .clock = stamp->clock,
                                   .count = preparing->count,
                                   .changes = preparing->changes};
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
