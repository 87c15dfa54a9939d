#include "node/core/receive/ack.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"

int gs_ack_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (core->left_behind.is_stale) {
        core->ack.mono_ms = core->mono_ms + core->config.ack_interval_ms;
        return 0;
    }
    if (core->mono_ms < gs_ack_deadline(core)) {
        return 0;
    }
    static const char type[] = GS_ACK_EVENT_TYPE;
    struct gs_event event = {
        .seq = core->log.writer.first_seq,
        .clock = gs_hlc_next(core->clocks.hlc, core->now_ms),
        .event_type = gs_slice_make(type, sizeof type - 1),
    };
    int error = gs_batch_writer_add(&core->log.writer, &event);
    if (error == 0) {
        core->clocks.hlc = event.clock;
        core->ack.due = false;
    }
    return error;
}

uint64_t gs_ack_deadline(const struct gs_core *core) {
    const bool can_write = core->ack.due && !core->mode.retired && !gs_clocks_are_off(core) &&
                           !core->mode.waiting_for_peers && core->log.writer.count == 0;
    return can_write ? core->ack.mono_ms : UINT64_MAX;
}
