#include "node/core/cold/backpressure.h"

#include "node/core/cold/private.h"
#include "node/core/receive/vouch.h"
#include "node/core/replica.h"

enum {
    ALLOWANCE_SHARE = 8,
    PROGRESS_BYTES = 256 * 1024 /* freeing this much renews the patience */
};

static size_t get_allowance(const struct gs_core *core) {
    const size_t share = core->cold->room / ALLOWANCE_SHARE;
    return share > GS_BACKPRESSURE_BYTES ? share : GS_BACKPRESSURE_BYTES;
}

static void set_debt(struct gs_core *core, size_t debt) {
    const size_t excess = gs_cold_is_over_budget(core) ? (size_t)(core->stats.aggregate_bytes - core->cold->room) : 0;
    core->cold->backpressure.debt = debt < excess ? debt : excess;
}

static void renew_patience(struct gs_core *core) {
    core->cold->backpressure.freed = 0;
    core->cold->backpressure.until_mono_ms = core->mono_ms + GS_BACKPRESSURE_PATIENCE_MS;
}

static void retry_by(struct gs_cold *cold, uint64_t mono_ms) {
    cold->retry_mono_ms = cold->retry_mono_ms != 0 && cold->retry_mono_ms < mono_ms ? cold->retry_mono_ms : mono_ms;
}

bool gs_backpressure_defers(struct gs_core *core) {
    struct gs_backpressure *backpressure = &core->cold->backpressure;
    set_debt(core, backpressure->debt); /* the limit may have risen */
    if (backpressure->debt <= get_allowance(core)) {
        return false;
    }
    if (core->mono_ms >= backpressure->until_mono_ms || core->mode.waiting_for_peers || gs_redo_count(core) > 0 ||
        !gs_vouch_whole(core)) {
        backpressure->debt = 0;
        return false;
    }
    backpressure->has_deferred = true;
    retry_by(core->cold, backpressure->until_mono_ms);
    return true;
}

void gs_backpressure_charge(struct gs_core *core, size_t bytes) {
    if (core->config.fetch != NULL && !core->mode.recovering) {
        set_debt(core, core->cold->backpressure.debt + bytes);
        renew_patience(core);
    }
}

void gs_backpressure_relieve(struct gs_core *core, size_t bytes) {
    struct gs_backpressure *backpressure = &core->cold->backpressure;
    set_debt(core, backpressure->debt > bytes ? backpressure->debt - bytes : 0);
    backpressure->freed += bytes;
    if (backpressure->freed >= PROGRESS_BYTES) {
        renew_patience(core);
    }
    /* Waiting for half of the allowance lets the next commit hold many batches. */
    if (backpressure->has_deferred && backpressure->debt <= get_allowance(core) / 2) {
        backpressure->has_deferred = false;
        retry_by(core->cold, core->mono_ms + 1);
    }
}
