/* The functions through which other folders read and change the state of closing/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/replica.h"

bool gs_closing_inherits_on_demand(const struct gs_core *core) {
    return core->config.is_successor || core->closings->held_suspension_count > 0;
}

void gs_closing_request_rights_scan(struct gs_core *core) {
    core->closings->look_for_rights = core->closings->look_for_rights || core->closings->closed_count > 0;
}

bool gs_closing_is_scanning_rights(const struct gs_core *core) {
    return core->closings->look_for_rights || core->closings->is_looking;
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
