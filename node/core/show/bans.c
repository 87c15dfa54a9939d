/* Decisions about subjects, read from their aggregates. */
#include "node/core/show/bans.h"
#include "node/base/order.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/ban.h"

#include <globalstate/json.h>

/* An earlier version may have let a client write something else there. */
static int visit_cell(const struct gs_core *core, const struct gs_cell *cell, gs_ban_fn visit, void *context) {
    struct gs_buffer state = {0};
    struct gs_ban ban = {0};
    if (cell->last_group > core->log.stored_group) {
        return 0;
    }
    gs_aggregate_write_value(cell->aggregate, &state);
    (void)gs_ban_read(gs_cell_id(cell), gs_map_get(gs_slice_make(state.bytes, state.length), GS_BAN_MEMBER), &ban);
    int error = visit(context, gs_cell_id(cell), &ban);
    gs_buffer_close(&state);
    return error;
}

int gs_core_visit_bans(const struct gs_core *core, struct gs_slice id, gs_ban_fn visit, void *context) {
    static const char before[] = GS_BAN_TYPE "/";
    const struct gs_slice type = gs_slice_make(before, sizeof before - 2);
    if (id.length > 0) {
        const struct gs_cell *cell = gs_cell_find(core, type, id);
        return cell != NULL ? visit_cell(core, cell, visit, context) : 0;
    }
    struct gs_order_place place;
    int result = 0;
    const struct gs_table_entry *entry =
        gs_order_after(&core->cells.listed, gs_slice_make(before, sizeof before - 1), &place);
    while (entry != NULL && result == 0 && gs_slice_compare(gs_cell_type((const struct gs_cell *)entry), type) == 0) {
        result = visit_cell(core, (const struct gs_cell *)entry, visit, context);
        entry = gs_order_next(&core->cells.listed, &place);
    }
    return result;
}
