#include "node/core/state/expiry_restoration.h"

#include "node/core/origins/registry.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/rules/unchecked.h"

#include <globalstate/expiry.h>

int gs_restoration_note_write(struct gs_core *core, const struct gs_cell *cell, const struct gs_batch_head *head,
                              const struct gs_delta *delta) {
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    const bool is_absent = cell->expiry == 0 && cell->version > 0 && !cell->erased &&
                           (!gs_aggregate_exists(cell->aggregate) || gs_aggregate_has_only_rights(cell->aggregate));
    int error = 0;
    for (uint32_t i = 0; is_absent && i < context->count && error == 0; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        const uint64_t seq = gs_context_seq(context, origin);
        if (!gs_origin_equal(origin, &head->origin) &&
            seq > gs_events_witnessed(gs_registry_find(core, &head->origin), head, origin)) {
            error = gs_unchecked_notice_deletion(core, delta, origin, seq);
        }
    }
    return error;
}

int gs_restoration_note_deletion(struct gs_core *core, const struct gs_delta *delta, bool is_own, bool ends_time) {
    if (is_own) {
        return gs_unchecked_notice_deletion(core, delta, &delta->origin, delta->seq);
    }
    if (!ends_time && !core->mode.recovering) {
        gs_ack_schedule(core, 0); /* the rollback of this deletion waits for it */
    }
    return 0;
}
