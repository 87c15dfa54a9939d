/* Renders the state document of a cell as a view, and caches the most recently rendered views. */
#include "node/base/assertion.h"
#include "node/base/local_memory.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign_record.h"
#include "node/model/if_small.h"
#include "node/model/render/document.h"
#include "node/model/view.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/json_size.h>

#include <string.h>

enum {
    /* The size of the core's view cache, which evicts the oldest first. Request threads have their own cache. */
    VIEW_BYTES_MAX = 32 * 1024 * 1024
};

/* Takes the view. */
static void cache_view(struct gs_core *core, struct gs_cell *cell, struct gs_view *view) {
    cell->warm->view = view;
    cell->warm->shown_older = core->cells.shown_newest;
    cell->warm->shown_newer = NULL;
    *(core->cells.shown_newest != NULL ? &core->cells.shown_newest->warm->shown_newer : &core->cells.shown_oldest) =
        cell;
    core->cells.shown_newest = cell;
    core->cells.shown_bytes += gs_view_size(view);
    while (core->cells.shown_bytes > VIEW_BYTES_MAX && core->cells.shown_oldest != cell) {
        gs_cell_drop_view(core, core->cells.shown_oldest);
    }
}

void gs_cell_etag(const struct gs_cell *cell, char ret_etag[GS_ETAG_SIZE]) {
    GS_ASSERT(cell->aggregate != NULL);
    gs_document_etag(cell->entry.key, gs_aggregate_context(cell->aggregate), ret_etag);
}

/* The `state` document of the API; `shown` as in gs_document. */
static void write_document(struct gs_core *core, const struct gs_cell *cell, const struct gs_aggregate *shown,
                           struct gs_buffer *out, struct gs_servers_part *ret_part) {
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    const struct gs_document document = {
        .type = gs_cell_type(cell),
        .id = gs_cell_id(cell),
        .version = cell->version,
        .updated = cell->updated,
        .region = core->origins.self->region,
        .home = gs_home_region(core, gs_cell_type(cell), gs_cell_id(cell)),
        .aggregate = cell->aggregate,
        .shown = cell->expired || gs_cell_quotes_erased(core, cell) ? core->cells.empty : shown,
        .is_expired = cell->expired,
        .schema = rules != NULL ? &rules->schema : NULL,
        .ret_servers_part = ret_part,
    };
    gs_document_write(&document, gs_registry_namer(core), out);
}

/* `json` empty: a view without its document. */
static struct gs_view *new_view(const struct gs_core *core, const struct gs_cell *cell, const struct gs_buffer *json) {
    GS_LOCAL_MEMORY(local, 512);
    struct gs_buffer tag = {.memory = &local.memory};
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    uint64_t aliases = gs_document_aliases(rules != NULL ? &rules->schema : NULL, cell->aggregate);
    char etag[GS_ETAG_SIZE];
    gs_cell_etag(cell, etag);
    gs_document_tag(etag, gs_aggregate_context(cell->aggregate), aliases, &tag);
    struct gs_view *view =
        gs_view_new(cell->entry.key, gs_slice_make(json->bytes, json->length), gs_slice_make(tag.bytes, tag.length));
    gs_buffer_close(&tag);
    view->exists = gs_cell_is_visible(core, cell);
    view->is_expired = cell->expired;
    view->expires_ms = view->exists && cell->expiry != 0 ? gs_expiry_at(cell) : 0;
    view->version = cell->version;
    view->aliases = aliases;
    memcpy(view->etag, etag, sizeof etag);
    return view;
}

struct gs_view *gs_cell_tag(const struct gs_core *core, const struct gs_cell *cell) {
    static const struct gs_buffer none;
    return new_view(core, cell, &none);
}

struct gs_view *gs_cell_view(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id) {
    GS_ASSERT(cell == NULL || cell->aggregate != NULL);
    if (cell == NULL) {
        uint8_t bytes[GS_CELL_KEY_MAX];
        if (!gs_id_valid(type) || !gs_id_valid(id)) {
            return NULL;
        }
        struct gs_view *view = gs_view_new(gs_cell_key(type, id, bytes), (struct gs_slice){0}, (struct gs_slice){0});
        return gs_readers_attach(gs_rules_find(core, type), NULL, view);
    }
    cell->warm->loaded_mono_ms = 0;
    if (cell->warm->view == NULL) {
        GS_LOCAL_MEMORY(local, 32768);
        struct gs_buffer json = {.memory = &local.memory};
        struct gs_servers_part part = {0};
        write_document(core, cell, NULL, &json, &part);
        struct gs_view *view = new_view(core, cell, &json);
        gs_buffer_close(&json);
        gs_cell_recount(core, cell); /* the aggregate caches parts of its JSON */
        view = gs_readers_attach(gs_rules_find(core, gs_cell_type(cell)), cell->aggregate, view);
        if (gs_slice_is(gs_cell_type(cell), GS_VIOLATION_TYPE)) { /* an erasure would have to find it in the caches */
            view->is_part = true;
            return view;
        }
        view->servers_part = part;
        cache_view(core, cell, view);
    }
    return gs_view_retain(cell->warm->view);
}

/* Clients may use a field's alias, which may also be the stored name of another field. */
static const struct gs_aggregate *pick(const struct gs_core *core, const struct gs_cell *cell,
                                       const struct gs_view_fields *fields, struct gs_arena *arena) {
    const struct gs_rules *rules = gs_rules_find(core, gs_cell_type(cell));
    struct gs_path *paths = gs_arena_alloc(arena, 2 * (size_t)fields->count * sizeof *paths);
    for (uint32_t i = 0; i < fields->count; i++) {
        paths[2 * i] = paths[2 * i + 1] = fields->paths[i];
        gs_schema_resolve_path(rules != NULL ? &rules->schema : NULL, cell->aggregate, arena, &paths[2 * i]);
    }
    return gs_aggregate_pick(cell->aggregate, paths, 2 * fields->count, arena);
}

static bool is_shown_in_part(const struct gs_cell *cell, const struct gs_view_fields *fields) {
    if (gs_fields_are_if_small(fields)) {
        return gs_aggregate_json_exceeds(cell->aggregate, GS_VIEW_LARGE - 1);
    }
    return fields->count > 0 && gs_aggregate_unpacked_bytes(cell->aggregate) >= GS_VIEW_LARGE;
}

struct gs_view *gs_cell_show(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id,
                             const struct gs_view_fields *fields) {
    if (cell == NULL || !is_shown_in_part(cell, fields)) {
        return gs_cell_view(core, cell, type, id);
    }
    struct gs_arena arena = {0};
    struct gs_buffer json = {0};
    const struct gs_aggregate *shown = fields->count > 0 ? pick(core, cell, fields, &arena) : core->cells.empty;
    write_document(core, cell, shown, &json, NULL);
    struct gs_view *view = new_view(core, cell, &json);
    cell->warm->loaded_mono_ms = 0;
    view->is_part = true;
    gs_buffer_close(&json);
    gs_arena_close(&arena);
    return view;
}
