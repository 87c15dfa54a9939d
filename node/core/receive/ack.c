#include "node/core/receive/ack.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/joining.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/snapshot/left_behind.h"

int gs_ack_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (gs_left_behind_is_stale(core)) {
        core->ack->mono_ms = core->mono_ms + core->config.ack_interval_ms;
        return 0;
    }
    if (core->mono_ms < gs_ack_deadline(core)) {
        return 0;
    }
    static const char type[] = GS_ACK_EVENT_TYPE;
    struct gs_event event = {
        .seq = core->log.writer.first_seq,
        .clock = gs_clocks_next_timestamp(core),
        .event_type = gs_slice_make(type, sizeof type - 1),
    };
    int error = gs_group_add_event(core, &event);
    if (error == 0) {
        gs_clocks_note_own_event(core, event.clock);
        core->ack->due = false;
    }
    return error;
}

uint64_t gs_ack_deadline(const struct gs_core *core) {
    const bool can_write = core->ack->due && !core->mode.retired && !gs_clocks_are_off(core) &&
                           !core->mode.waiting_for_peers && core->log.writer.count == 0 && !gs_joining_must_wait(core);
    return can_write ? core->ack->mono_ms : UINT64_MAX;
}
