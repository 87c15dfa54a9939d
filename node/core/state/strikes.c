#include "node/core/state/strikes.h"

#include "node/core/replica.h"

void gs_strikes_notice(struct gs_core *core, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (delta->changes[i].kind == GS_OP_STRIKE) {
            core->strike_commit = core->log.open.number;
        }
    }
}

uint64_t gs_core_strike_epoch(const struct gs_core *core) {
    uint64_t unstored = core->log.in_flight ? core->log.flight.number : core->log.open.number;
    return unstored <= core->strike_commit ? unstored : core->strike_commit + 1;
}
