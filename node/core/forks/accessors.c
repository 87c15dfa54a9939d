/* The functions through which other folders read and change the state of forks/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/lost_writes.h"
#include "node/core/forks/private.h"
#include "node/core/log/base.h"
#include "node/core/replica.h"
#include "node/core/state/expiry_races.h"
#include "node/model/actor.h"

#include <string.h>

void gs_fork_discard_branch(struct gs_core *core, const gs_origin *origin, uint64_t seq, bool is_suspension) {
    GS_ASSERT(gs_base_position(core) == 0 || is_suspension);
    core->decisions->must_cut = true;
    core->decisions->cut =
        (struct gs_cut){.origin = *origin, .seq = seq, .found = true, .is_suspension = is_suspension};
    memcpy(core->decisions->cut.importer, core->origins.self->region, sizeof core->decisions->cut.importer);
}

bool gs_fork_must_discard(const struct gs_core *core) {
    return core->decisions->must_cut;
}

uint32_t gs_import_untried_count(const struct gs_core *core) {
    return core->import->untried;
}

void gs_lost_write_notice(const struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event) {
    if (core->import->note_count > 0 && gs_slice_is(gs_cell_type(cell), GS_ERASED_SUBJECT_TYPE)) {
        core->import->must_strip = true;
    }
    struct gs_lost_mark *mark =
        core->import->untried > 0 ? (void *)gs_table_find(&core->import->marks, cell->entry.key) : NULL;
    if (mark != NULL) {
        mark->applied = gs_hlc_observe(mark->applied, event->clock);
        mark->expired = gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE) ? mark->applied : mark->expired;
    }
}

bool gs_import_is_writing(const struct gs_core *core) {
    return core->import->count > 0;
}
