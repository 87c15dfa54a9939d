/* The functions through which other folders read and change the state of receive/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/receive/ack.h"
#include "node/core/receive/held.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"

void gs_quarantine_note_commit(struct gs_core *core, bool has_release) {
    core->quarantine->look_at_releases = has_release;
}

bool gs_quarantine_has_release(const struct gs_core *core) {
    return core->quarantine->look_at_releases;
}

const struct gs_held *gs_quarantine_oldest(const struct gs_core *core) {
    return core->quarantine->oldest;
}

void gs_quarantine_note_rights_change(struct gs_core *core) {
    core->quarantine->rights_moves++;
}

void gs_ack_schedule(struct gs_core *core, uint64_t delay_ms) {
    GS_ASSERT(delay_ms == 0 || !core->ack->due);
    core->ack->due = true;
    core->ack->mono_ms = core->mono_ms + delay_ms;
}

void gs_ack_note_sealed(struct gs_core *core) {
    core->ack->due = false;
}

bool gs_ack_is_scheduled(const struct gs_core *core) {
    return core->ack->due;
}
