/* Decides whether a named change (include/globalstate/once.h) is written, and which ops it may contain. */
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/prepare.h"

#include <globalstate/once.h>

bool gs_write_is_applied(const struct gs_write_change *change, const struct gs_aggregate *aggregate) {
    return change->once.length > 0 && gs_aggregate_has_applied(aggregate, change->once);
}

bool gs_write_finds_name(const struct gs_core *core, const struct gs_write *write) {
    const struct gs_write_change *change = write->changes;
    const struct gs_cell *cell = write->change_count == 1 && change->once.length > 0
                                     ? gs_cell_find(core, change->aggregate_type, change->aggregate_id)
                                     : NULL;
    return cell != NULL && cell->aggregate != NULL && gs_write_is_applied(change, cell->aggregate);
}

void gs_write_stamp_name(const struct gs_core *core, const struct gs_write_change *change, struct gs_stamp *stamp) {
    stamp->once = change->once;
    if (change->once.length > 0) {
        stamp->is_sole_writer = gs_home_step_of(core, change->aggregate_type) == GS_HOME_OWNED;
    }
}
