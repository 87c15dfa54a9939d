#include "node/core/state/packing.h"

#include "node/core/cold/backpressure.h"
#include "node/core/cold/cold.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

/* A few aggregates stay unpacked for a moment, so that one which every request reads as a whole is not packed after
 * each of them. */
enum { WAITING_MAX = 16, WAIT_MS = 250 };

uint64_t gs_packing_deadline(const struct gs_core *core) {
    const struct gs_packer *packer = &core->cells.packer;
    if (packer->count == 0) {
        return UINT64_MAX;
    }
    bool is_urgent =
        packer->is_eager || packer->prompt_count > 0 || packer->count > WAITING_MAX || gs_cold_is_over_budget(core);
    return is_urgent ? 0 : core->cells.packed_mono_ms + WAIT_MS;
}

void gs_packing_step(struct gs_core *core) {
    struct gs_packer *packer = &core->cells.packer;
    size_t spent = 0;
    while (gs_packing_deadline(core) <= core->mono_ms && (spent < GS_STEP_BYTES || core->mode.recovering)) {
        const uint64_t before = core->stats.aggregate_bytes;
        gs_cell_recount(core, gs_packer_pack_oldest(packer, &spent));
        gs_backpressure_relieve(core, before > core->stats.aggregate_bytes ? before - core->stats.aggregate_bytes : 0);
    }
    if (packer->count == 0) {
        core->cells.packed_mono_ms = core->mono_ms;
    }
}
