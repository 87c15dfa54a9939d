#include "node/core/show/commit_views.h"

#include "node/base/assertion.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"

struct gs_slice gs_core_commit_key(const struct gs_core *core, uint32_t index) {
    return index < core->log.flight.touched_count ? core->log.flight.touched[index]->entry.key : (struct gs_slice){0};
}

struct gs_view *gs_core_commit_view(struct gs_core *core, uint32_t index, size_t bytes_max) {
    GS_ASSERT(index < core->log.flight.touched_count);
    struct gs_cell *cell = core->log.flight.touched[index];
    const struct gs_slice type = gs_cell_type(cell);
    const struct gs_cell *home = gs_home_record(core, type, gs_cell_id(cell));
    if (cell->last_group != core->log.flight.number || cell->aggregate == NULL ||
        (home != NULL && home->aggregate == NULL) || gs_volatile_ttl_ms(core, type) > 0 ||
        gs_aggregate_unpacked_bytes(cell->aggregate) >= bytes_max) {
        return NULL;
    }
    struct gs_view *view = gs_cell_view(core, cell, type, gs_cell_id(cell));
    if (view != NULL && view->is_part) {
        gs_view_release(view);
        return NULL;
    }
    return view;
}
