/* The functions through which other folders read and change the state of state/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/state/private.h"

void gs_cells_invalidate_views(struct gs_core *core) {
    core->cells.names_changed = true;
}

void gs_idempotency_note_checkpoint(struct gs_core *core) {
    core->idempotency->unkept = NULL;
}

void gs_idempotency_undo_checkpoint(struct gs_core *core, uint64_t stored) {
    core->idempotency->unkept = core->idempotency->oldest;
    while (core->idempotency->unkept != NULL && core->idempotency->unkept->number <= stored) {
        core->idempotency->unkept = core->idempotency->unkept->newer;
    }
}

uint64_t gs_idempotency_last_number(const struct gs_core *core) {
    return core->idempotency->number;
}

size_t gs_idempotency_count(const struct gs_core *core) {
    return core->idempotency->table.count;
}

void gs_ledger_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    ret_stats->conflicts = core->ledger->recorded;
    ret_stats->conflicts_known = core->ledger->count;
}

uint64_t gs_ledger_recorded_count(const struct gs_core *core) {
    return core->ledger->recorded;
}

const struct gs_ledger_entry *gs_ledger_newest(const struct gs_core *core) {
    return core->ledger->newest;
}

bool gs_erasures_exist(const struct gs_core *core) {
    return core->erasures->all.count > 0;
}

bool gs_erasures_are_held(const struct gs_core *core) {
    return core->erasures->held_count > 0;
}

bool gs_erasures_need_checkpoint(const struct gs_core *core) {
    return core->erasures->unkept.count > 0;
}

struct gs_cell *gs_erasures_take_for_checkpoint(struct gs_core *core) {
    GS_ASSERT(core->erasures->unkept.count > 0);
    return core->erasures->unkept.cells[--core->erasures->unkept.count];
}

void gs_cells_list_restored(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(!cell->listed);
    cell->listed = true;
    gs_order_insert(&core->cells.listed, &cell->entry);
}

bool gs_erasure_has(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_cell *cell = core->erasures->all.count > 0 ? gs_cell_find(core, type, id) : NULL;
    return cell != NULL ? cell->erased : core->config.is_successor && gs_foreign_erasure_has(core, type, id);
}
