#include "node/core/actions/seeding.h"

#include "node/core/actions/private.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/model/commands/call.h"

#include <string.h>

void gs_seeding_start(struct gs_core *core, int64_t seed) {
    core->calls->seeding.is_on = true;
    core->calls->seeding.seed = seed;
    core->calls->seeding.draws = 0;
    core->calls->seeding.since = gs_clocks_hlc(core);
}

static void derive(const struct gs_core *core, const struct gs_action_call *call, const char *purpose, uint64_t number,
                   uint8_t ret_seed[32]) {
    gs_hash hash;
    uint8_t input[16];
    if (!core->calls->seeding.is_on) {
        memcpy(ret_seed, call->progress.seed, sizeof call->progress.seed);
        return;
    }
    for (int i = 0; i < 8; i++) {
        input[i] = (uint8_t)((uint64_t)core->calls->seeding.seed >> (8 * i));
        input[8 + i] = (uint8_t)(number >> (8 * i));
    }
    gs_hash_bytes(purpose, input, sizeof input, &hash);
    memcpy(ret_seed, hash.bytes, sizeof hash.bytes);
}

void gs_seeding_choose_draws(const struct gs_core *core, const struct gs_action_call *call, uint8_t ret_seed[32]) {
    const uint64_t number = call->progress.draws_number;
    derive(core, call, "gs-dev-draws-v1", number != 0 ? number : core->calls->seeding.draws + 1, ret_seed);
}

void gs_seeding_count_draws(struct gs_core *core, struct gs_action_call *call, int error) {
    const bool is_retried = call->timer.length > 0 && error < 0 && error != GS_EGUARD;
    if (core->calls->seeding.is_on && call->progress.draws_number == 0 && !call->is_dry_run && !is_retried) {
        call->progress.draws_number = ++core->calls->seeding.draws;
    }
}

bool gs_seeding_choose_ids(struct gs_core *core, struct gs_action_call *call, uint8_t ret_seed[32]) {
    if (core->calls->seeding.is_on && call->progress.ids_number == 0) {
        call->progress.ids_number = call->is_dry_run ? core->calls->seeding.ids + 1 : ++core->calls->seeding.ids;
    }
    derive(core, call, "gs-dev-ids-v1", call->progress.ids_number, ret_seed);
    return core->calls->seeding.is_on;
}
