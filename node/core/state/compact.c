/* Cleaning up: bookkeeping of what was cancelled or deleted goes out of memory once no event to come can need it.
 *
 * Cells that changed since they were cleaned wait in the order of their last change. The first is cleaned when every
 * event that it has applied has been applied by every origin that may still write (stable.c): then each origin's next
 * increment of a counter begins a new frame, whatever it was, and the marks of cancelled ones say nothing any more.
 * Nothing behind the first is looked at before: what is newer is not stable either, or will be soon.
 *
 * It is no event, and changes no canonical byte: regions do it at different moments, or not at all, and agree. The log
 * knows nothing of it; a start cleans again what it makes of the log.
 *
 * What stays of a deleted aggregate: its context (one number an origin: without it an old delta would be news) and the
 * rights of bounded counters (they are for ever). List positions and the removes of remove-wins sets need more than
 * stability, because a region that comes back with an old disk may still write beside them. Only an event purges those
 * (write/purge.h). */
#include "node/core/state/compact.h"
#include "node/core/cold/cold.h"
#include "node/core/digest/digest.h"
#include "node/core/log/keeping.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"
#include "node/core/state/private.h"

#include <globalstate/parts.h>

enum {
    LOOK_MS = 1000,          /* between two looks, if the first cell is not stable */
    STEP_MS = 20,            /* between two steps, if there is more to do */
    CELLS_MAX = 256,         /* in one step */
    BYTES_MAX = 1024 * 1024, /* of the aggregates that one step walks; one more may go past it */
};

void gs_compact_forget(struct gs_core *core, struct gs_cell *cell) {
    struct gs_compaction *compaction = core->compaction;
    if (!cell->unclean) {
        return;
    }
    *(cell->warm->unclean_older != NULL ? &cell->warm->unclean_older->warm->unclean_newer : &compaction->oldest) =
        cell->warm->unclean_newer;
    *(cell->warm->unclean_newer != NULL ? &cell->warm->unclean_newer->warm->unclean_older : &compaction->newest) =
        cell->warm->unclean_older;
    cell->unclean = false;
    core->stats.unclean--;
}

void gs_compact_changed(struct gs_core *core, struct gs_cell *cell) {
    struct gs_compaction *compaction = core->compaction;
    gs_compact_forget(core, cell);
    cell->unclean = true;
    cell->warm->unclean_older = compaction->newest;
    cell->warm->unclean_newer = NULL;
    *(compaction->newest != NULL ? &compaction->newest->warm->unclean_newer : &compaction->oldest) = cell;
    compaction->newest = cell;
    core->stats.unclean++;
}

/* An undecided fork may end with a history in which its origin has not seen what it says now. */
static bool is_possible(const struct gs_core *core) {
    return core->compaction->oldest != NULL && core->stats.started && core->stats.forks == 0 &&
           !core->mode.waiting_for_peers;
}

uint64_t gs_compact_deadline(const struct gs_core *core) {
    return is_possible(core) ? core->compaction->mono_ms : UINT64_MAX;
}

/* GS_EBUSY: there are more parts than one step takes. */
static int clean(struct gs_core *core, struct gs_cell *cell, size_t *bytes) {
    size_t before = gs_aggregate_bytes(cell->aggregate);
    int error = gs_aggregate_compact_parts(cell->aggregate, true, *bytes + GS_PARTS_STEP_BYTES, bytes);
    size_t after = gs_aggregate_bytes(cell->aggregate);
    gs_cell_recount(core, cell);
    core->stats.compacted_bytes += before > after ? before - after : 0;
    core->stats.compacted += before > after ? 1 : 0;
    return error;
}

int gs_compact_consider(struct gs_core *core) {
    struct gs_compaction *compaction = core->compaction;
    struct gs_vector stable = {0};
    bool known = false;
    if (!is_possible(core) || core->mono_ms < compaction->mono_ms) {
        return 0;
    }
    int error = gs_stable_everywhere(core, &stable, &known);
    const uint64_t slack = gs_cold_is_under_pressure(core) ? 0 : gs_keep_slack(core);
    size_t bytes = 0;
    uint32_t cells = 0;
    const struct gs_cell *waiting = NULL;
    while (error == 0 && known && compaction->oldest != NULL && compaction->oldest != waiting && cells < CELLS_MAX &&
           bytes < BYTES_MAX && gs_digest_change_count(core) - compaction->oldest->warm->changed >= slack &&
           gs_stable_includes(&stable, gs_aggregate_context(compaction->oldest->aggregate))) {
        struct gs_cell *cell = compaction->oldest;
        if (!gs_aggregate_has_parts(cell->aggregate) && gs_cell_waits(core, cell, compaction->large_mono_ms)) {
            waiting = waiting != NULL ? waiting : cell;
            gs_compact_changed(core, cell); /* to the end */
            continue;
        }
        cells++;
        error = clean(core, cell, &bytes);
        if (!gs_aggregate_has_parts(cell->aggregate)) {
            gs_cell_looked(core, cell, &compaction->large_mono_ms);
        }
        if (error != GS_EBUSY) {
            gs_compact_forget(core, cell);
        }
    }
    bool more = cells == CELLS_MAX || bytes >= BYTES_MAX || error == GS_EBUSY;
    compaction->mono_ms = core->mono_ms + (more ? STEP_MS : LOOK_MS);
    error = error == GS_EBUSY ? 0 : error;
    gs_vector_close(&stable);
    return error;
}
