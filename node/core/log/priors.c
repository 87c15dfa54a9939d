#include "node/core/log/priors.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/priors.h"

enum { PRIORS_BYTES_MAX = 4 * 1024 * 1024 };

void gs_core_record_priors(struct gs_core *core, bool enabled) {
    core->log.records_priors = enabled;
}

bool gs_core_commit_priors(const struct gs_core *core, struct gs_slice *ret_priors, uint64_t *ret_position) {
    const struct gs_group *group = &core->log.flight;
    *ret_position = core->log.position - group->record_count + 1;
    if (!core->log.in_flight || group->priors.failed != 0) {
        return false;
    }
    *ret_priors = gs_slice_make(group->priors.bytes, group->priors.length);
    return true;
}

/* An erased aggregate has no context, so only the history index has its vector clock. */
void gs_priors_note(struct gs_core *core, const struct gs_cell *cell) {
    struct gs_buffer *priors = &core->log.open.priors;
    if (core->log.records_priors && !cell->erased && priors->length < PRIORS_BYTES_MAX) {
        gs_priors_add(priors, cell->entry.key, cell->version, gs_aggregate_context(cell->aggregate));
    } else {
        priors->failed = GS_ENOTFOUND;
    }
}

void gs_priors_note_unknown(struct gs_core *core) {
    core->log.open.priors.failed = GS_ENOTFOUND;
}
