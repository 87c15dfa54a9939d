#include "node/core/show/ends.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"

#include <string.h>

/* A suspended region can serve reads under its next origin, and their tokens must not block a client everywhere else
 * until that region returns. */
static uint64_t find_heard_mono_ms(const struct gs_core *core) {
    uint64_t oldest = UINT64_MAX;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        const bool is_absent = gs_suspension_holds(core, &entry->key) && !gs_peer_lease_responds(core, &entry->key);
        if (!entry->revoked && !is_absent && !gs_closing_is_over(core, &entry->key) &&
            memcmp(&entry->key, &core->config.keys.public_key, sizeof entry->key) != 0) {
            const struct gs_peer_state *peer = gs_relay_peer(core, &entry->key);
            const uint64_t heard = peer != NULL && peer->heard ? peer->heard_mono_ms : 0;
            oldest = heard < oldest ? heard : oldest;
        }
    }
    return oldest;
}

static uint64_t greater(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

/* Another region may have accepted more of a revoked key than this one. Only a cut-off replaces its report. */
static uint64_t find_first_lost(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t heard_ms) {
    const struct gs_closed *closed = gs_closing_find(core, &origin->origin);
    const struct gs_trust_entry *entry = gs_trust_find_key(core->config.trust, &origin->key);
    if (closed != NULL) {
        return closed->final + 1;
    }
    uint64_t last = gs_vector_seq(&core->origins.applied, &origin->origin);
    bool has_ended = entry != NULL && entry->revoked && heard_ms != 0;
    for (uint32_t i = 0; entry != NULL && i < entry->cut_count; i++) {
        if (gs_origin_equal(&entry->cuts[i].origin, &origin->origin)) {
            last = greater(last, entry->cuts[i].seq);
            has_ended = true;
        }
    }
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        last = greater(last, gs_vector_seq(&gs_relay_peer_at(core, i)->told, &origin->origin));
    }
    return has_ended && origin != core->origins.self && last < UINT64_MAX ? last + 1 : UINT64_MAX;
}

int gs_core_find_ends(const struct gs_core *core, struct gs_ends *ends) {
    int error = 0;
    if (!core->stats.started) {
        return 0;
    }
    ends->is_retired = core->mode.retired;
    ends->heard_mono_ms = find_heard_mono_ms(core);
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        const struct gs_vector *told = &gs_relay_peer_at(core, i)->told;
        for (uint32_t j = 0; error == 0 && j < told->count; j++) {
            const struct gs_head head = {.origin = told->heads[j].origin, .seq = UINT64_MAX};
            error = gs_vector_set(&ends->first_lost, &head);
        }
    }
    for (uint32_t i = 0; error == 0 && i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        const struct gs_head head = {.origin = origin->origin,
                                     .seq = find_first_lost(core, origin, ends->heard_mono_ms)};
        error = gs_vector_set(&ends->first_lost, &head);
    }
    return error;
}
