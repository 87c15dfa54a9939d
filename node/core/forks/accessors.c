/* The functions through which other folders read and change the state of forks/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/lost_writes.h"
#include "node/core/forks/merge.h"
#include "node/core/forks/private.h"
#include "node/core/log/base.h"
#include "node/core/origins/merged.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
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

bool gs_suspension_must_discard(const struct gs_core *core) {
    return core->decisions->must_cut && core->decisions->cut.is_suspension;
}

bool gs_decisions_may_empty_logs(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->decisions->count; i++) {
        if (core->decisions->list[i].seq == 0) {
            return true;
        }
    }
    return false;
}

uint32_t gs_import_untried_count(const struct gs_core *core) {
    return core->import->untried;
}

static struct gs_lost_mark *find_pending_mark(const struct gs_core *core, const struct gs_cell *cell) {
    return core->import->merge.is_pending ? (struct gs_lost_mark *)gs_table_find(&core->import->marks, cell->entry.key)
                                          : NULL;
}

void gs_lost_write_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event) {
    struct gs_lost_mark *mark = find_pending_mark(core, cell);
    /* A snapshot may lack events that the region had applied before. */
    if (mark != NULL && !core->mode.recovering && core->mode.began_with_log &&
        core->import->merge.batches.length == 0) {
        mark->arrived++;
    }
    if ((core->import->note_count > 0 || core->stats.held > 0) &&
        gs_slice_is(gs_cell_type(cell), GS_ERASED_SUBJECT_TYPE)) {
        core->import->must_strip = true;
    }
    if (!core->mode.recovering && gs_slice_is(event->event_type, GS_MERGE_EVENT_TYPE)) {
        gs_ack_schedule(core, 0); /* the merge waits for it */
    }
}

const gs_origin *gs_lost_write_find_writer(const struct gs_core *core, const struct gs_cell *cell) {
    const struct gs_lost_mark *mark = find_pending_mark(core, cell);
    return mark != NULL ? &mark->writer : NULL;
}

bool gs_lost_write_is_awaited(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_cell *cell = core->import->merge.is_pending ? gs_cell_find(core, type, id) : NULL;
    return cell != NULL && find_pending_mark(core, cell) != NULL;
}

bool gs_merge_is_pending(const struct gs_core *core) {
    return core->import->merge.is_pending;
}

bool gs_merge_blocks(const struct gs_core *core) {
    return core->import->merge.is_pending && !core->import->merge.is_paused;
}

bool gs_import_is_writing(const struct gs_core *core) {
    return core->import->count > 0;
}
