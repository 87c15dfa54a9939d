/* The queue of cells that have changed since their last checkpoint, oldest change first. keep.c consumes it. */
#include "node/base/assertion.h"
#include "node/core/log/keeping.h"
#include "node/core/log/private.h"
#include "node/core/replica.h"

void gs_keep_touch(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(cell->warm != NULL);
    core->keep->changes++;
    if (cell->behind) {
        return;
    }
    cell->behind = true;
    cell->warm->behind_position = core->log.position;
    cell->warm->behind_changes = core->keep->changes;
    cell->warm->behind_mono_ms = core->mono_ms;
    cell->warm->behind_older = core->keep->behind_newest;
    cell->warm->behind_newer = NULL;
    *(core->keep->behind_newest != NULL ? &core->keep->behind_newest->warm->behind_newer : &core->keep->behind_oldest) =
        cell;
    core->keep->behind_newest = cell;
}

void gs_keep_flush(struct gs_core *core) {
    core->keep->flush_changes = core->keep->changes + 1;
}

uint64_t gs_keep_slack(const struct gs_core *core) {
    const struct gs_keep_policy *policy = &core->config.keep;
    uint64_t slack = core->keep->rate * GS_KEEP_BUSY_SECONDS;
    slack = slack < policy->busy_events ? slack : policy->busy_events;
    return slack > policy->behind_events ? slack : 0;
}
