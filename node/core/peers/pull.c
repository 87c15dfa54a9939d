/* Requests missing batches from a peer by sending it this node's version vector. */
#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/jobs/jobs.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/private.h"
#include "node/core/peers/push.h"
#include "node/core/peers/sync.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/receive/untrusted.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"

#include <stdlib.h>

enum {
    PULL_TIMEOUT_MS = 5000, /* a pull without a response may be repeated after this time */
    PURGED_PAUSE_MS = 250   /* the pause before repeating a pull for events that the peer has purged */
};

bool gs_sync_is_spared(const struct gs_core *core, const struct gs_origin_state *origin) {
    return origin != NULL && (origin->forked || gs_held_find(core, &origin->origin) != NULL ||
                              (gs_closing_has_proposals(core) && !gs_closing_wants(core, &origin->origin)));
}

/* Lists the origins whose batches this node currently does not accept. The caller frees `*ret_spared`, which is NULL if
 * there are none. */
static void list_spared(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_spared **ret_spared,
                        uint32_t *ret_count) {
    if (core->stats.held == 0 && core->stats.forks == 0 && !gs_closing_has_proposals(core) &&
        !gs_untrusted_is_any_owed(core, peer)) {
        return;
    }
    struct gs_spared *spared = calloc(core->origins.count + 1, sizeof *spared);
    for (uint32_t i = 0; i < core->origins.count; i++) { /* sorted, as the message wants them */
        const struct gs_origin_state *origin = core->origins.list[i];
        if (gs_sync_is_spared(core, origin) || gs_untrusted_is_owed(core, peer, origin)) {
            spared[(*ret_count)++] = (struct gs_spared){.origin = origin->origin, .forked = origin->forked};
        }
    }
    *ret_spared = spared;
}

int gs_sync_send_vector(struct gs_core *core, struct gs_peer_state *peer, enum gs_vector_want want,
                        struct gs_update *update) {
    struct gs_buffer message = {0};
    struct gs_spared *spared = NULL;
    uint32_t spared_count = 0;
    if (gs_push_flush(core, update) != 0) {
        return GS_ENOMEM;
    }
    list_spared(core, peer, &spared, &spared_count);
    gs_message_write_vector_sparing(&core->log.stored, want, spared, spared_count, &message);
    free(spared);
    peer->vector_group = core->log.stored_group;
    if (want != GS_VECTOR_TELL) {
        peer->pulling = true;
        peer->owed = 0;
        peer->pull_mono_ms = core->mono_ms;
    }
    gs_update_send(update, peer->id, &message);
    return 0;
}

bool gs_sync_is_paced(const struct gs_core *core) {
    return (gs_jobs_rate_limit(core) > 0 && core->mono_ms < core->sync->pull_not_before_mono_ms) ||
           gs_causal_is_backlogged(core);
}

int gs_sync_pull(struct gs_core *core, struct gs_peer_state *peer, bool urgent, struct gs_update *update) {
    if (gs_bootstrap_is_active(core)) {
        return 0; /* the log comes after the snapshot */
    }
    if (gs_sync_is_paced(core)) {
        return 0; /* a sync job or the next exchange asks again */
    }
    uint64_t pause = peer->pulling ? PULL_TIMEOUT_MS : peer->has_lost ? PURGED_PAUSE_MS : 0;
    if (core->mono_ms - peer->pull_mono_ms < pause) {
        return 0;
    }
    return gs_sync_send_vector(core, peer, urgent ? GS_VECTOR_URGENT : GS_VECTOR_WANT, update);
}
