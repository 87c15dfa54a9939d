/* The functions through which other folders read and change the state of peers/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"

void gs_peers_note_fork_decision(struct gs_core *core) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        core->peers.list[i].decisions_mono_ms = 0;
    }
}

uint32_t gs_members_known_count(const struct gs_core *core) {
    return core->members->count;
}

const struct gs_member_entry *gs_members_at(const struct gs_core *core, uint32_t index) {
    GS_ASSERT(index < core->members->count);
    return core->members->entries[index];
}

uint32_t gs_members_distress(const struct gs_core *core) {
    return core->members->distress;
}

void gs_clocks_wait_until(struct gs_core *core, uint64_t mono_ms) {
    GS_ASSERT(mono_ms <= core->mono_ms + GS_CLOCK_WAIT_MS);
    core->clocks->wait_until_mono_ms = mono_ms;
}

uint64_t gs_clocks_wait_deadline(const struct gs_core *core) {
    return core->clocks->wait_until_mono_ms;
}

void gs_clocks_restore(struct gs_core *core, gs_hlc hlc) {
    GS_ASSERT(core->mode.recovering);
    core->clocks->hlc = hlc;
}

void gs_clocks_end_dry_run(struct gs_core *core, gs_hlc hlc) {
    GS_ASSERT(hlc <= core->clocks->hlc);
    core->clocks->hlc = hlc;
}

void gs_clocks_note_own_event(struct gs_core *core, gs_hlc hlc) {
    GS_ASSERT(hlc >= core->clocks->hlc);
    core->clocks->hlc = hlc;
}

gs_hlc gs_clocks_next_timestamp(const struct gs_core *core) {
    return gs_hlc_next(core->clocks->hlc, core->now_ms);
}

gs_hlc gs_clocks_hlc(const struct gs_core *core) {
    return core->clocks->hlc;
}

int64_t gs_clocks_confirmed_offset_ms(const struct gs_core *core) {
    return core->clocks->right_step_ms;
}

int64_t gs_clocks_error_ms(const struct gs_core *core) {
    return core->clocks->error_ms;
}

const struct gs_removal_time *gs_clocks_removal_time(const struct gs_core *core) {
    return &core->clocks->removal;
}

void gs_keepers_request_agreement(struct gs_core *core) {
    core->keepers->wanted = true;
}

void gs_keepers_note_unspent_pool(struct gs_core *core) {
    core->keepers->left = true;
}
