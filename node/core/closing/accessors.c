/* The functions through which other folders read and change the state of closing/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

void gs_closing_resume_lent_rights(struct gs_core *core) {
    struct gs_takeover *takeover = &core->closings->takeover;
    takeover->is_due = takeover->is_due || takeover->has_skipped;
}

bool gs_closing_are_own_stored(const struct gs_core *core) {
    const gs_origin *self = &core->origins.self->origin;
    const uint64_t stored = gs_vector_seq(&core->log.stored, self);
    for (uint32_t i = 0; i < core->closings->closed_count; i++) {
        const struct gs_closed *closed = &core->closings->closed[i];
        if (gs_origin_equal(&closed->by, self) && closed->seq > stored) {
            return false;
        }
    }
    return true;
}

void gs_closing_note_rival(struct gs_core *core) {
    core->closings->rival_mono_ms = core->mono_ms;
}

const struct gs_closed *gs_closing_latest(const struct gs_core *core) {
    GS_ASSERT(core->closings->closed_count > 0);
    return &core->closings->closed[core->closings->closed_count - 1];
}

uint32_t gs_closing_closed_count(const struct gs_core *core) {
    return core->closings->closed_count;
}

bool gs_closing_has_proposals(const struct gs_core *core) {
    return core->closings->proposal_count > 0;
}

bool gs_closing_has_ended_self(const struct gs_core *core) {
    return core->closings->self_ended;
}
