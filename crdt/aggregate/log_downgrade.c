/* Expresses changes to log entries in the kinds that version 0.3 reads. Those cannot keep an id, and order entries with
 * equal clocks by their dots. So all entries that share a clock with an updated or restored one are replaced. */
#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/types/log_store.h"
#include "crdt/types/type.h"

#include <globalstate/entries.h>

struct downgrading {
    const struct gs_delta *delta;
    struct gs_arena *arena;
    struct gs_change *changes;
    uint32_t count, capacity;
    uint32_t next_index; /* of the next added change */
};

bool gs_delta_has_entry_ids(const struct gs_delta *delta) {
    bool has = false;
    for (uint32_t i = 0; i < delta->count && !has; i++) {
        const enum gs_op_kind kind = delta->changes[i].kind;
        has = kind == GS_OP_UPDATE || kind == GS_OP_RESTORE || kind == GS_OP_DELETE_IDS;
    }
    return has;
}

static int push(struct downgrading *downgrading, const struct gs_change *change) {
    if (downgrading->count == GS_CHANGES_PER_DELTA_MAX) {
        return GS_ETOOBIG;
    }
    int error = gs_arena_grow(downgrading->arena, &downgrading->changes, downgrading->count, &downgrading->capacity, 4,
                              sizeof(*change));
    if (error == 0) {
        downgrading->changes[downgrading->count++] = *change;
    }
    return error;
}

/* Replaces `count` stored entries from `from` on. */
static int replace(struct downgrading *downgrading, const struct gs_path *path, const struct gs_log_store *log,
                   uint32_t from, uint32_t count) {
    struct gs_change change = {.kind = GS_OP_DELETE_ENTRIES, .index = downgrading->next_index++, .path = *path};
    change.dots = gs_log_store_dots(log, 0, from, count, downgrading->arena, &change.dot_count);
    int error = change.dots ? push(downgrading, &change) : GS_ENOMEM;
    struct gs_log_cursor cursor = gs_log_cursor_at(log, from);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        const struct gs_log_entry *entry = gs_log_cursor_next(&cursor);
        change = (struct gs_change){.kind = GS_OP_APPEND, .index = downgrading->next_index++, .path = *path};
        change.placed = entry->place.clock;
        change.keep = entry->keep;
        error = gs_value_wrap(gs_log_store_value(log, entry), downgrading->arena, &change.value);
        error = error != 0 ? error : push(downgrading, &change);
    }
    return error;
}

/* `log` has the delta applied. Entries that are all restored are in order already. */
static int replace_touched(struct downgrading *downgrading, const struct gs_path *path,
                           const struct gs_log_store *log) {
    struct gs_log_cursor cursor = gs_log_cursor_at(log, 0);
    const struct gs_log_entry *entry = gs_log_cursor_next(&cursor);
    int error = 0;
    for (uint32_t from = 0, end = 0; entry && error == 0; from = end) {
        uint32_t touched = 0;
        uint32_t restored = 0;
        for (gs_hlc clock = entry->place.clock; entry && entry->place.clock == clock; end++) {
            const struct gs_log_entry *shown = gs_log_store_shown(log, entry);
            const gs_dot *dot = gs_log_record_dot(shown);
            if (dot->at.seq == downgrading->delta->seq && gs_origin_equal(&dot->origin, &downgrading->delta->origin)) {
                touched += shown->role != GS_LOG_APPENDED;
                restored += shown->role == GS_LOG_RESTORED;
            }
            entry = gs_log_cursor_next(&cursor);
        }
        error = touched > 0 && restored < end - from ? replace(downgrading, path, log, from, end - from) : 0;
    }
    return error;
}

static struct gs_field *find_log(const struct gs_dot_map *map, const struct gs_path *path) {
    for (uint32_t i = 0; map && i + 1 < path->depth; i++) {
        const struct gs_field *below = gs_dot_map_find(map, path->names[i], GS_TYPE_MAP);
        map = below ? below->store.map : NULL;
    }
    return map ? gs_dot_map_find(map, path->names[path->depth - 1], GS_TYPE_LOG) : NULL;
}

int gs_delta_drop_entry_ids(struct gs_delta *delta, const struct gs_aggregate *aggregate, struct gs_arena *arena) {
    struct downgrading downgrading = {.delta = delta, .arena = arena};
    struct gs_aggregate *after = NULL;
    int error = 0;
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        struct gs_change change = delta->changes[i];
        downgrading.next_index = gs_change_last_index(&change) + 1;
        change.kind = change.kind == GS_OP_RESTORE      ? GS_OP_APPEND
                      : change.kind == GS_OP_DELETE_IDS ? GS_OP_DELETE_ENTRIES
                                                        : change.kind;
        error = change.kind == GS_OP_UPDATE ? 0 : push(&downgrading, &change);
    }
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind != GS_OP_UPDATE && change->kind != GS_OP_RESTORE) {
            continue;
        }
        if (!after) {
            after = gs_aggregate_clone(aggregate, NULL);
            error = after ? gs_aggregate_apply(after, delta) : GS_ENOMEM;
        }
        struct gs_field *field = error == 0 ? find_log(&after->root, &change->path) : NULL;
        if (field) {
            error = replace_touched(&downgrading, &change->path, field->store.own);
            gs_type_log.close(&field->store, &after->memory); /* each log is handled once */
        }
    }
    gs_aggregate_free(after);
    if (error == 0) {
        delta->changes = downgrading.changes;
        delta->count = downgrading.count;
    }
    return error;
}
