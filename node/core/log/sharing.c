#include "node/core/log/sharing.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/model/internal_types.h"

enum { SHARED_BYTES_MAX = 64 * 1024 /* a larger commit gains little from further records */ };

void gs_sharing_allow(struct gs_core *core, bool is_allowed) {
    core->log.may_share = is_allowed;
}

static bool is_awaited(const struct gs_core *core) {
    bool waits = gs_waits_are_shut(core) || core->mode.catching_up;
    for (enum gs_line line = 0; !waits && line < GS_LINE_COUNT; line++) {
        waits = gs_waits_count(core, line) > 0;
    }
    /* A peer can wait for a confirmation, for credit, or for events that this node relays. */
    for (uint32_t i = 0; !waits && i < gs_relay_peer_count(core); i++) {
        const struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        waits = peer->wants.seq > 0 || peer->owed > 0 || core->mono_ms < peer->feed.until_mono_ms;
    }
    for (uint32_t i = 0; !waits && i < core->log.open.touched_count; i++) {
        waits = gs_name_is_reserved(gs_cell_type(core->log.open.touched[i]));
    }
    return waits;
}

bool gs_sharing_delays(const struct gs_core *core) {
    const struct gs_groups *log = &core->log;
    return log->may_share && log->writer.count == 0 && log->open.own_count == 0 &&
           log->open.records.length < SHARED_BYTES_MAX && core->mono_ms < log->sealed_mono_ms + GS_SHARING_MS &&
           !is_awaited(core);
}

uint64_t gs_sharing_deadline(const struct gs_core *core) {
    const bool is_delayed = core->log.may_share && !core->log.in_flight && core->log.open.record_count > 0;
    const uint64_t due_mono_ms = core->log.sealed_mono_ms + GS_SHARING_MS;
    return is_delayed && due_mono_ms > core->mono_ms ? due_mono_ms : UINT64_MAX; /* a reload can hold them longer */
}

struct gs_slice gs_sharing_key(const struct gs_core *core, uint32_t index) {
    const bool exists = gs_sharing_deadline(core) != UINT64_MAX && index < core->log.open.touched_count;
    return exists ? core->log.open.touched[index]->entry.key : (struct gs_slice){0};
}
