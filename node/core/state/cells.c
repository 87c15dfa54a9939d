#include "node/core/state/cells.h"
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/core/closing/closing.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/exchange/view.h"
#include "node/core/index/follow.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/apply.h"
#include "node/core/replica.h"
#include "node/core/state/compact.h"
#include "node/core/state/document.h"
#include "node/core/state/expiry.h"
#include "node/core/write/spend.h"

#include <globalstate/fields.h>
#include <globalstate/parts.h>

#include <stdlib.h>
#include <string.h>

enum {
    VIEW_BYTES_MAX = 32 * 1024 * 1024 /* views kept here, the oldest go first; request threads have their own cache */
};

struct gs_slice gs_cell_key(struct gs_slice type, struct gs_slice id, uint8_t *ret_key) {
    memcpy(ret_key, type.bytes, type.length);
    ret_key[type.length] = '/';
    memcpy(ret_key + type.length + 1, id.bytes, id.length);
    return gs_slice_make(ret_key, type.length + 1 + id.length);
}

struct gs_cell *gs_cell_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    uint8_t bytes[GS_CELL_KEY_MAX];
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        return NULL;
    }
    return (struct gs_cell *)gs_table_find(&core->cells, gs_cell_key(type, id, bytes));
}

/* `room` NULL: the cell has memory of its own. */
static struct gs_cell *new_cell(struct gs_slice type, struct gs_slice id, struct gs_arena *room) {
    size_t size = offsetof(struct gs_cell, name) + type.length + 1 + id.length;
    size = size < sizeof(struct gs_cell) ? sizeof(struct gs_cell) : size;
    struct gs_cell *cell = room != NULL ? gs_arena_alloc(room, size) : malloc(size);
    if (cell != NULL) {
        *cell = (struct gs_cell){.is_restored = room != NULL};
        cell->entry.key = gs_cell_key(type, id, (uint8_t *)cell->name);
        cell->type_length = (uint8_t)type.length;
    }
    return cell;
}

int gs_cell_warm_up(struct gs_cell *cell, struct gs_aggregate *aggregate) {
    cell->warm = calloc(1, sizeof *cell->warm);
    if (cell->warm == NULL) {
        gs_aggregate_free(aggregate);
        return GS_ENOMEM;
    }
    cell->warm->cell = cell;
    cell->warm->kept_version = cell->version;
    cell->aggregate = aggregate;
    return 0;
}

void gs_cell_cool(struct gs_cell *cell) {
    gs_aggregate_free(cell->aggregate);
    free(cell->warm);
    cell->aggregate = NULL;
    cell->warm = NULL;
}

struct gs_cell *gs_cell_new(struct gs_slice type, struct gs_slice id, struct gs_aggregate *aggregate) {
    struct gs_cell *cell = aggregate != NULL ? new_cell(type, id, NULL) : NULL;
    if (cell == NULL) {
        gs_aggregate_free(aggregate);
        return NULL;
    }
    if (gs_cell_warm_up(cell, aggregate) != 0) {
        free(cell);
        return NULL;
    }
    return cell;
}

int gs_cells_add_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t count,
                      struct gs_cell **ret_cells) {
    for (uint32_t i = 0; i < count; i++) {
        ret_cells[i] = new_cell(states[i].type, states[i].id, &core->restored_cells);
        if (ret_cells[i] == NULL) {
            return GS_ENOMEM;
        }
    }
    core->stats.aggregates += count;
    return gs_table_insert_all(&core->cells, (struct gs_table_entry *const *)ret_cells, count);
}

void gs_cell_free(struct gs_cell *cell) {
    gs_view_release(cell->warm != NULL ? cell->warm->view : NULL);
    gs_cell_cool(cell);
    if (!cell->is_restored) {
        free(cell);
    }
}

struct gs_cell *gs_cell_get(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_cell *cell = gs_cell_find(core, type, id);
    if (cell != NULL || !gs_id_valid(type) || !gs_id_valid(id)) {
        return cell;
    }
    cell = gs_cell_new(type, id, gs_aggregate_new(NULL));
    if (cell == NULL || gs_table_insert(&core->cells, &cell->entry) != 0) {
        if (cell != NULL) {
            gs_cell_free(cell);
        }
        return NULL;
    }
    core->stats.aggregates++;
    core->stats.aggregate_bytes += gs_aggregate_bytes(cell->aggregate);
    return cell;
}

int gs_cell_refresh(struct gs_core *core, struct gs_cell *cell, size_t most, size_t *spent) {
    core->stats.aggregate_bytes -= gs_aggregate_bytes(cell->aggregate);
    int error = gs_aggregate_refresh(cell->aggregate, most, spent);
    core->stats.aggregate_bytes += gs_aggregate_bytes(cell->aggregate);
    return error;
}

bool gs_cell_waits(const struct gs_core *core, const struct gs_cell *cell, uint64_t due_mono_ms) {
    return core->mono_ms < due_mono_ms && gs_aggregate_bytes(cell->aggregate) >= GS_LARGE_BYTES;
}

void gs_cell_looked(const struct gs_core *core, const struct gs_cell *cell, uint64_t *due_mono_ms) {
    size_t bytes = gs_aggregate_bytes(cell->aggregate);
    *due_mono_ms = bytes >= GS_LARGE_BYTES ? core->mono_ms + bytes / GS_LARGE_BYTES_A_MS : *due_mono_ms;
}

void gs_cell_drop_view(struct gs_core *core, struct gs_cell *cell) {
    if (cell->warm == NULL || cell->warm->view == NULL) {
        return;
    }
    *(cell->warm->shown_older != NULL ? &cell->warm->shown_older->warm->shown_newer : &core->shown_oldest) =
        cell->warm->shown_newer;
    *(cell->warm->shown_newer != NULL ? &cell->warm->shown_newer->warm->shown_older : &core->shown_newest) =
        cell->warm->shown_older;
    core->shown_bytes -= sizeof *cell->warm->view + cell->warm->view->key.length + cell->warm->view->json.length;
    gs_view_release(cell->warm->view);
    cell->warm->view = NULL;
}

/* Takes the view. */
static void keep_view(struct gs_core *core, struct gs_cell *cell, struct gs_view *view) {
    cell->warm->view = view;
    cell->warm->shown_older = core->shown_newest;
    cell->warm->shown_newer = NULL;
    *(core->shown_newest != NULL ? &core->shown_newest->warm->shown_newer : &core->shown_oldest) = cell;
    core->shown_newest = cell;
    core->shown_bytes += sizeof *view + view->key.length + view->json.length;
    while (core->shown_bytes > VIEW_BYTES_MAX && core->shown_oldest != cell) {
        gs_cell_drop_view(core, core->shown_oldest);
    }
}

void gs_cells_forget_views(struct gs_core *core) {
    while (core->shown_oldest != NULL) {
        gs_cell_drop_view(core, core->shown_oldest);
    }
}

void gs_cell_discard(struct gs_core *core, struct gs_cell *cell) {
    gs_cell_drop_view(core, cell);
    if (cell->listed) {
        gs_order_remove(&core->listed, cell->entry.key);
    }
    gs_compact_forget(core, cell);
    gs_expiry_forget(core, cell);
    gs_cold_forget(core, cell);
    core->stats.aggregates--;
    core->stats.aggregate_bytes -= gs_aggregate_bytes(cell->aggregate);
    gs_table_remove(&core->cells, &cell->entry);
    gs_cell_free(cell);
}

/* `delta` is all that has changed in the state; NULL: anything may have. */
static int relist(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    bool exists = !cell->expired && gs_aggregate_exists(cell->aggregate);
    const struct gs_aggregate *shown = exists ? cell->aggregate : NULL;
    if (gs_indexes_follow_delta(core, gs_cell_type(cell), gs_cell_id(cell), shown, delta) != 0) {
        return GS_ENOMEM;
    }
    if (exists == cell->listed) {
        return 0;
    }
    if (exists && gs_order_insert(&core->listed, &cell->entry) != 0) {
        return GS_ENOMEM;
    }
    if (!exists) {
        gs_order_remove(&core->listed, cell->entry.key);
    }
    cell->listed = exists;
    return 0;
}

static int follow(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    gs_digest_changed(core, cell);
    gs_compact_changed(core, cell);
    gs_cold_follow(core, cell);
    if (gs_rules_follow(core, cell) != 0 || gs_homes_follow(core, cell) != 0 || gs_expiry_follow(core, cell) != 0) {
        return GS_ENOMEM;
    }
    return relist(core, cell, delta);
}

int gs_cell_changed(struct gs_core *core, struct gs_cell *cell) {
    return follow(core, cell, NULL);
}

int gs_cell_relist(struct gs_core *core, struct gs_cell *cell) {
    return relist(core, cell, NULL);
}

int gs_cell_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    core->stats.aggregate_bytes -= gs_aggregate_bytes(cell->aggregate);
    int error = gs_aggregate_apply(cell->aggregate, delta);
    core->stats.aggregate_bytes += gs_aggregate_bytes(cell->aggregate);
    if (error != 0) {
        return error;
    }
    core->rights_moves += gs_rights_move(delta);
    cell->moves += gs_rights_only_move(delta);
    gs_waits_notice(core, delta);
    gs_takeover_notice(core, delta);
    gs_keepers_notice(core, cell, delta);
    if (gs_spend_notice(core, cell, delta) != 0 || gs_rules_count(core, cell, delta) != 0 ||
        gs_homes_notice(core, cell, delta) != 0) {
        return GS_ENOMEM;
    }
    if (gs_homes_look_at(core, cell) != 0) {
        return GS_ENOMEM;
    }
    cell->version++;
    cell->warm->loaded_mono_ms = 0;
    gs_keep_touch(core, cell);
    cell->updated = gs_hlc_observe(cell->updated, delta->clock);
    gs_cell_drop_view(core, cell);
    bool was_listed = cell->listed;
    error = follow(core, cell, delta);
    if (error != 0 || core->recovering) {
        return error;
    }
    error = gs_group_touch(core, cell);
    gs_indexes_touch(core, cell->last_group);
    if (was_listed && !cell->listed) {
        core->unlisted_group = cell->last_group;
    }
    return error;
}

int gs_cell_replace(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *aggregate, uint64_t version,
                    struct gs_update *update) {
    if (cell->aggregate == NULL) {
        core->stats.cold--;
        if (gs_cell_warm_up(cell, aggregate) != 0) {
            return GS_ENOMEM;
        }
    } else {
        core->stats.aggregate_bytes -= gs_aggregate_bytes(cell->aggregate);
        gs_aggregate_free(cell->aggregate);
        cell->aggregate = aggregate;
    }
    cell->version = version;
    core->stats.aggregate_bytes += gs_aggregate_bytes(aggregate);
    gs_cell_drop_view(core, cell);
    if (gs_cell_changed(core, cell) != 0) {
        return GS_ENOMEM;
    }
    gs_keep_touch(core, cell); /* what the store keeps of it may be where the damage came from */
    return gs_update_publish(update, NULL, cell->entry.key);
}

void gs_cell_etag(const struct gs_cell *cell, char ret_etag[GS_ETAG_SIZE]) {
    gs_document_etag(cell->entry.key, gs_aggregate_context(cell->aggregate), ret_etag);
}

/* The `state` document of the API; `shown` as in gs_document. */
static int write_document(struct gs_core *core, const struct gs_cell *cell, const struct gs_aggregate *shown,
                          struct gs_buffer *out) {
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    const struct gs_document document = {
        .type = gs_cell_type(cell),
        .id = gs_cell_id(cell),
        .version = cell->version,
        .updated = cell->updated,
        .region = core->self->region,
        .home = gs_home_region(core, gs_cell_type(cell), gs_cell_id(cell)),
        .aggregate = cell->aggregate,
        .shown = cell->expired ? core->empty : shown,
        .is_expired = cell->expired,
        .schema = rules != NULL ? &rules->schema : NULL,
    };
    return gs_document_write(&document, gs_registry_namer(core), out);
}

/* `json` empty: a view without its document. */
static struct gs_view *new_view(const struct gs_cell *cell, const struct gs_buffer *json) {
    struct gs_buffer tag = {0};
    int error = gs_document_tag(cell->entry.key, gs_aggregate_context(cell->aggregate), &tag);
    struct gs_view *view = error == 0 ? gs_view_new(cell->entry.key, gs_slice_make(json->bytes, json->length),
                                                    gs_slice_make(tag.bytes, tag.length))
                                      : NULL;
    gs_buffer_close(&tag);
    if (view != NULL) {
        view->exists = !cell->expired && gs_aggregate_exists(cell->aggregate);
        view->is_expired = cell->expired;
        view->expires_ms = view->exists && cell->expiry != 0 ? gs_expiry_at(cell) : 0;
        view->version = cell->version;
        gs_cell_etag(cell, view->etag);
    }
    return view;
}

struct gs_view *gs_cell_tag(const struct gs_cell *cell) {
    static const struct gs_buffer none;
    return new_view(cell, &none);
}

struct gs_view *gs_cell_view(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id) {
    if (cell == NULL) {
        uint8_t bytes[GS_CELL_KEY_MAX];
        if (!gs_id_valid(type) || !gs_id_valid(id)) {
            return NULL;
        }
        return gs_view_new(gs_cell_key(type, id, bytes), (struct gs_slice){0}, (struct gs_slice){0});
    }
    cell->warm->loaded_mono_ms = 0;
    if (cell->warm->view == NULL) {
        struct gs_buffer json = {0};
        struct gs_view *view = write_document(core, cell, NULL, &json) == 0 ? new_view(cell, &json) : NULL;
        gs_buffer_close(&json);
        if (view == NULL) {
            return NULL;
        }
        keep_view(core, cell, view);
    }
    return gs_view_retain(cell->warm->view);
}

/* Clients may call a field by its other name, which may be another one's own. */
static const struct gs_aggregate *pick(const struct gs_core *core, const struct gs_cell *cell,
                                       const struct gs_view_fields *fields, struct gs_arena *arena) {
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    struct gs_path *paths = gs_arena_alloc(arena, 2 * (size_t)fields->count * sizeof *paths);
    int error = paths != NULL ? 0 : GS_ENOMEM;
    for (uint32_t i = 0; i < fields->count && error == 0; i++) {
        paths[2 * i] = paths[2 * i + 1] = fields->paths[i];
        error = gs_schema_resolve_path(rules != NULL ? &rules->schema : NULL, cell->aggregate, arena, &paths[2 * i]);
    }
    return error == 0 ? gs_aggregate_pick(cell->aggregate, paths, 2 * fields->count, arena) : NULL;
}

struct gs_view *gs_cell_show(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id,
                             const struct gs_view_fields *fields) {
    if (cell == NULL || fields->count == 0 || gs_aggregate_bytes(cell->aggregate) < GS_VIEW_LARGE) {
        return gs_cell_view(core, cell, type, id);
    }
    struct gs_arena arena = {0};
    struct gs_buffer json = {0};
    const struct gs_aggregate *shown = pick(core, cell, fields, &arena);
    struct gs_view *view =
        shown != NULL && write_document(core, cell, shown, &json) == 0 ? new_view(cell, &json) : NULL;
    cell->warm->loaded_mono_ms = 0;
    if (view != NULL) {
        view->is_part = true;
    }
    gs_buffer_close(&json);
    gs_arena_close(&arena);
    return view;
}

void gs_cells_free(struct gs_table *cells) {
    struct gs_table_entry *entry = gs_table_next(cells, NULL);
    while (entry != NULL) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        entry = gs_table_next(cells, entry);
        gs_cell_free(cell);
    }
    gs_table_close(cells);
}

int gs_core_visit(const struct gs_core *core, gs_core_aggregate_fn visit, void *context) {
    int result = 0;
    for (struct gs_table_entry *entry = gs_table_next(&core->cells, NULL); entry != NULL && result == 0;
         entry = gs_table_next(&core->cells, entry)) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        struct gs_aggregate *read = NULL;
        result = cell->aggregate == NULL ? gs_cold_read(core, cell, &read) : 0;
        result = result != 0 ? result
                             : visit(context, gs_cell_type(cell), gs_cell_id(cell), cell->version,
                                     read != NULL ? read : cell->aggregate);
        gs_aggregate_free(read);
    }
    return result;
}
