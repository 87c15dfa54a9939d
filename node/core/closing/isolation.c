#include "node/core/closing/isolation.h"

#include "node/core/closing/private.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"

#include <string.h>

enum { STALL_MS = 1000 }; /* the most that the time between two ticks counts */

static uint64_t left_ms(const struct gs_core *core) {
    const struct gs_isolation *isolation = &core->closings->isolation;
    const uint64_t passed_ms = core->mono_ms - isolation->counted_mono_ms;
    const uint64_t counted_ms = passed_ms < STALL_MS ? passed_ms : STALL_MS;
    return isolation->left_ms > counted_ms ? isolation->left_ms - counted_ms : 0;
}

bool gs_isolation_holds(const struct gs_core *core) {
    return core->closings->isolation.is_watching && left_ms(core) == 0;
}

/* The voters may not trust a new key yet, so they could suspend this region while it reaches only that key. */
void gs_isolation_note_pong(struct gs_core *core, struct gs_peer_state *peer) {
    enum { RECENT = sizeof peer->round_trips_ms / sizeof peer->round_trips_ms[0] };
    peer->round_trips_ms[peer->pong_count++ % RECENT] = peer->round_trip_ms;
    struct gs_isolation *isolation = &core->closings->isolation;
    const struct gs_trust_entry *trusted =
        isolation->is_watching ? gs_trust_find_key(core->config.trust, &peer->key) : NULL;
    if (trusted == NULL || !gs_stable_counts(core, trusted) || !gs_joining_has_written(core, &peer->key)) {
        return;
    }
    uint64_t extension_ms = core->config.fence_after_ms;
    for (uint32_t i = 0; i < RECENT && i < peer->pong_count; i++) {
        extension_ms = peer->round_trips_ms[i] < extension_ms ? peer->round_trips_ms[i] : extension_ms;
    }
    const uint64_t wait_ms = core->config.fence_after_ms + extension_ms;
    if (wait_ms > left_ms(core)) {
        isolation->left_ms = wait_ms;
        isolation->counted_mono_ms = core->mono_ms;
    }
}

/* Unlike gs_suspension_holds, this is false from the end on, which the peers can complete without this region. */
static bool awaits_return(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; core->closings->open_suspension_count > 0 && i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (suspension->held.seq > 0 && suspension->ended.seq == 0 && memcmp(&suspension->key, key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}

/* A suspension needs two voters. If one of two peers is suspended, its readmission needs this region
 * (gossip/CLOSING.md, rule 6), so the silence of the other one endangers no write. */
static bool can_be_suspended(const struct gs_core *core) {
    uint32_t voters = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        voters += gs_stable_counts(core, trusted) && !awaits_return(core, &trusted->key) ? 1 : 0;
    }
    return voters >= 2 && core->config.suspend_after_ms > 0 && core->closings->lease.declared_ms > 0;
}

void gs_isolation_tick(struct gs_core *core) {
    struct gs_isolation *isolation = &core->closings->isolation;
    if (!isolation->is_watching) { /* the setting may have applied since just after the last tick */
        isolation->left_ms = core->config.fence_after_ms;
    }
    const uint64_t wait_ms = left_ms(core);
    *isolation = (struct gs_isolation){.is_watching = core->config.fence_after_ms > 0 && can_be_suspended(core),
                                       .left_ms = wait_ms,
                                       .counted_mono_ms = core->mono_ms};
    for (uint32_t i = 0; isolation->is_watching && i < gs_relay_peer_count(core); i++) {
        gs_relay_peer_at(core, i)->is_ping_due = true;
    }
}
