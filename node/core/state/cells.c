#include "node/core/state/cells.h"
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/core/cold/cold.h"
#include "node/core/index/external.h"
#include "node/core/index/follow.h"
#include "node/core/replica.h"
#include "node/core/state/foreign.h"
#include "node/core/state/foreign_record.h"
#include "node/model/internal_types.h"
#include "node/model/view.h"

#include <globalstate/parts.h>

#include <stdlib.h>
#include <string.h>

struct gs_slice gs_cell_key(struct gs_slice type, struct gs_slice id, uint8_t *ret_key) {
    memcpy(ret_key, type.bytes, type.length);
    ret_key[type.length] = '/';
    memcpy(ret_key + type.length + 1, id.bytes, id.length);
    return gs_slice_make(ret_key, type.length + 1 + id.length);
}

bool gs_name_split(struct gs_slice name, struct gs_slice *ret_type, struct gs_slice *ret_id) {
    const uint8_t *slash = name.length > 0 ? memchr(name.bytes, '/', name.length) : NULL;
    if (slash == NULL) {
        return false;
    }
    *ret_type = gs_slice_make(name.bytes, (size_t)(slash - name.bytes));
    *ret_id = gs_slice_make(slash + 1, name.length - ret_type->length - 1);
    return gs_id_valid(*ret_type) && gs_id_valid(*ret_id);
}

/* The characters need no validation: every key has exactly one slash, so an invalid name matches none. */
struct gs_cell *gs_cell_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    uint8_t bytes[GS_CELL_KEY_MAX];
    if (type.length == 0 || type.length > GS_ID_BYTES_MAX || id.length == 0 || id.length > GS_ID_BYTES_MAX) {
        return NULL;
    }
    return (struct gs_cell *)gs_table_find(&core->cells.table, gs_cell_key(type, id, bytes));
}

/* `room` NULL: the cell has memory of its own. */
static struct gs_cell *new_cell(struct gs_slice type, struct gs_slice id, struct gs_arena *room) {
    size_t size = offsetof(struct gs_cell, name) + type.length + 1 + id.length;
    size = size < sizeof(struct gs_cell) ? sizeof(struct gs_cell) : size;
    struct gs_cell *cell = room != NULL ? gs_arena_alloc(room, size) : malloc(size);
    *cell = (struct gs_cell){.is_restored = room != NULL};
    cell->entry.key = gs_cell_key(type, id, (uint8_t *)cell->name);
    cell->type_length = (uint8_t)type.length;
    return cell;
}

void gs_cell_warm_up(struct gs_cell *cell, struct gs_aggregate *aggregate) {
    cell->warm = calloc(1, sizeof *cell->warm);
    cell->warm->cell = cell;
    cell->warm->kept_version = cell->version;
    cell->aggregate = aggregate;
}

void gs_cell_cool(struct gs_cell *cell) {
    gs_aggregate_free(cell->aggregate);
    free(cell->warm);
    cell->aggregate = NULL;
    cell->warm = NULL;
}

struct gs_cell *gs_cell_new(struct gs_slice type, struct gs_slice id, struct gs_aggregate *aggregate) {
    GS_ASSERT(aggregate != NULL);
    struct gs_cell *cell = new_cell(type, id, NULL);
    gs_cell_warm_up(cell, aggregate);
    return cell;
}

int gs_cells_add_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t count,
                      struct gs_cell **ret_cells) {
    for (uint32_t i = 0; i < count; i++) {
        ret_cells[i] = new_cell(states[i].type, states[i].id, &core->cells.restored);
    }
    core->stats.aggregates += count;
    return gs_table_insert_all(&core->cells.table, (struct gs_table_entry *const *)ret_cells, count);
}

void gs_cell_free(struct gs_cell *cell) {
    gs_view_release(cell->warm != NULL ? cell->warm->view : NULL);
    gs_cell_cool(cell);
    if (!cell->is_restored) {
        free(cell);
    }
}

void gs_cell_recount(struct gs_core *core, struct gs_cell *cell) {
    size_t bytes = gs_aggregate_bytes(cell->aggregate);
    core->stats.aggregate_bytes = core->stats.aggregate_bytes - cell->warm->counted_bytes + bytes;
    cell->warm->counted_bytes = bytes;
    if ((bytes > core->cells.largest.least_bytes || cell->may_be_largest) && !gs_name_is_reserved(gs_cell_type(cell))) {
        cell->may_be_largest = gs_largest_note(&core->cells.largest, cell->entry.hash, cell->entry.key, bytes);
    }
    if (cell->warm->recent.queue != 0) {
        gs_cold_resize(core, cell, bytes);
    }
}

void gs_cell_account(struct gs_core *core, struct gs_cell *cell) {
    cell->warm->held_here = 0;
    gs_packer_add(&core->cells.packer, cell->aggregate, cell);
    gs_cell_recount(core, cell);
}

struct gs_cell *gs_cell_get(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_cell *cell = gs_cell_find(core, type, id);
    if (cell != NULL || !gs_id_valid(type) || !gs_id_valid(id) || gs_core_is_foreign(core, type, id)) {
        return cell;
    }
    cell = gs_cell_new(type, id, gs_aggregate_new(NULL));
    gs_table_insert(&core->cells.table, &cell->entry);
    core->stats.aggregates++;
    gs_cell_recount(core, cell);
    return cell;
}

int gs_cell_refresh(struct gs_core *core, struct gs_cell *cell, size_t most, size_t *spent) {
    int error = gs_aggregate_refresh(cell->aggregate, most, spent);
    gs_cell_recount(core, cell);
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
    *(cell->warm->shown_older != NULL ? &cell->warm->shown_older->warm->shown_newer : &core->cells.shown_oldest) =
        cell->warm->shown_newer;
    *(cell->warm->shown_newer != NULL ? &cell->warm->shown_newer->warm->shown_older : &core->cells.shown_newest) =
        cell->warm->shown_older;
    core->cells.shown_bytes -= gs_view_size(cell->warm->view);
    gs_view_release(cell->warm->view);
    cell->warm->view = NULL;
}

void gs_cells_forget_views(struct gs_core *core) {
    while (core->cells.shown_oldest != NULL) {
        gs_cell_drop_view(core, core->cells.shown_oldest);
    }
}

void gs_cell_relist_delta(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    bool exists = gs_cell_is_visible(core, cell);
    const struct gs_aggregate *shown = exists ? cell->aggregate : NULL;
    gs_external_notify(core, cell->entry.key);
    gs_indexes_follow_delta(core, gs_cell_type(cell), gs_cell_id(cell), shown, delta);
    if (exists == cell->listed) {
        return;
    }
    if (exists) {
        gs_order_insert(&core->cells.listed, &cell->entry);
    } else {
        gs_order_remove(&core->cells.listed, cell->entry.key);
    }
    cell->listed = exists;
}

void gs_cell_relist(struct gs_core *core, struct gs_cell *cell) {
    gs_cell_relist_delta(core, cell, NULL);
}

static void free_cells(struct gs_table *cells) {
    struct gs_table_entry *entry = gs_table_next(cells, NULL);
    while (entry != NULL) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        entry = gs_table_next(cells, entry);
        gs_cell_free(cell);
    }
    gs_table_close(cells);
}

void gs_cells_abandon(struct gs_core *core) {
#ifdef __SANITIZE_ADDRESS__
    (void)core;
#else
    core->cells.is_abandoned = true;
#endif
}

void gs_cells_close(struct gs_core *core) {
    gs_order_close(&core->cells.listed);
    if (!core->cells.is_abandoned) {
        free_cells(&core->cells.table);
    }
    gs_arena_close(&core->cells.restored);
    gs_aggregate_free(core->cells.empty);
}
