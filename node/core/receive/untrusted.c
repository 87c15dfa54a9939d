#include "node/core/receive/untrusted.h"

#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"

#include <string.h>

static bool is_revoked(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, key);
    return trusted != NULL && trusted->revoked;
}

bool gs_untrusted_is_vouched(const struct gs_core *core, const struct gs_peer_state *peer,
                             const struct gs_batch_head *head) {
    for (uint32_t i = 0; i < peer->spared_count; i++) {
        if (gs_origin_equal(&peer->spared[i].origin, &head->origin)) {
            return !peer->spared[i].forked && gs_batch_last_seq(head) <= gs_vector_seq(&peer->told, &head->origin) &&
                   !is_revoked(core, &peer->key);
        }
    }
    return false;
}

bool gs_untrusted_is_owed(const struct gs_core *core, const struct gs_peer_state *peer,
                          const struct gs_origin_state *origin) {
    return is_revoked(core, &origin->key) && peer->heard &&
           gs_vector_seq(&peer->told, &origin->origin) < gs_vector_seq(&core->log.stored, &origin->origin);
}

bool gs_untrusted_is_any_owed(const struct gs_core *core, const struct gs_peer_state *peer) {
    bool has_revoked = false;
    bool is_owed = false;
    for (uint32_t i = 0; i < core->config.trust->count && !has_revoked; i++) {
        has_revoked = core->config.trust->entries[i].revoked;
    }
    for (uint32_t i = 0; has_revoked && i < core->origins.count && !is_owed; i++) {
        is_owed = gs_untrusted_is_owed(core, peer, core->origins.list[i]);
    }
    return is_owed;
}

/* A rejection also ends if no peer has the events any more. */
const struct gs_untrusted_origin *gs_untrusted_rejection(const struct gs_core *core, uint32_t index) {
    const struct gs_untrusted_origin *rejection = &core->validation->rejections[index];
    const uint64_t applied = gs_vector_seq(&core->origins.applied, &rejection->origin);
    bool is_offered = core->peers.count == 0;
    for (uint32_t i = 0; i < core->peers.count && !is_offered; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        is_offered = !peer->heard || gs_vector_seq(&peer->told, &rejection->origin) > applied;
    }
    return applied < rejection->seq && is_offered ? rejection : NULL;
}

void gs_untrusted_note(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_batch_head *head) {
    struct gs_untrusted_origin *rejection = NULL;
    core->stats.batches_refused++;
    for (uint32_t i = 0; i < GS_REJECTIONS_MAX; i++) {
        struct gs_untrusted_origin *entry = &core->validation->rejections[i];
        if (gs_untrusted_rejection(core, i) == NULL) {
            *entry = (struct gs_untrusted_origin){0};
        }
        if (entry->seq == 0 ? rejection == NULL : gs_origin_equal(&entry->origin, &head->origin)) {
            rejection = entry;
        }
    }
    if (rejection == NULL) {
        return;
    }
    const uint64_t told = gs_vector_seq(&peer->told, &head->origin);
    const uint64_t seq = told > gs_batch_last_seq(head) ? told : gs_batch_last_seq(head);
    rejection->is_since_start = rejection->is_since_start || core->mode.catching_up;
    if (seq > rejection->seq) {
        rejection->origin = head->origin;
        rejection->incarnation = head->incarnation;
        rejection->seq = seq;
        memcpy(rejection->peer, peer->region, sizeof rejection->peer);
    }
}
