/* The functions through which other folders read and change the state of merge/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/forks/removed_events.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/merge/merge.h"
#include "node/core/merge/private.h"
#include "node/core/origins/merged.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/model/actor.h"

static struct gs_lost_mark *find_pending_mark(const struct gs_core *core, const struct gs_cell *cell) {
    return core->merge->is_pending ? (struct gs_lost_mark *)gs_table_find(&core->lost_marks->table, cell->entry.key)
                                   : NULL;
}

void gs_lost_write_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event) {
    struct gs_lost_mark *mark = find_pending_mark(core, cell);
    /* A snapshot may lack events that the region had applied before. */
    if (mark != NULL && !core->mode.recovering && core->mode.began_with_log && core->merge->batches.length == 0) {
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
    const struct gs_cell *cell = core->merge->is_pending ? gs_cell_find(core, type, id) : NULL;
    return cell != NULL && find_pending_mark(core, cell) != NULL;
}

bool gs_merge_is_pending(const struct gs_core *core) {
    return core->merge->is_pending;
}

bool gs_merge_blocks(const struct gs_core *core) {
    return core->merge->is_pending && !core->merge->is_paused;
}

void gs_merge_request(struct gs_core *core) {
    core->merge->is_pending = true;
}
