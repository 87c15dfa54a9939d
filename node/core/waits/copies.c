#include "node/core/waits/copies.h"

#include "node/core/closing/suspension.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/waits/private.h"

#include <stdlib.h>

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static bool counts(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return trusted != NULL && gs_stable_counts(core, trusted) && !gs_suspension_excludes(core, &trusted->key);
}

static int raise_head(struct gs_vector *vector, const gs_origin *origin, uint64_t seq) {
    const struct gs_head head = {.origin = *origin, .seq = seq};
    return seq > gs_vector_seq(vector, origin) ? gs_vector_set(vector, &head) : 0;
}

/* A region may have lost its disk since it wrote a batch, so the log counts only while no link brings its vector. */
static int list_stored(const struct gs_core *core, const gs_public_key *key, struct gs_vector *has) {
    const struct gs_peer_state *peer = gs_relay_peer(core, key);
    int error = peer == NULL || !peer->heard ? gs_stable_shown_by(core, key, has) : gs_vector_copy(has, &peer->told);
    if (error == 0 && peer != NULL) {
        error = raise_head(has, &peer->stored.origin, peer->stored.seq);
        error = error != 0 ? error : raise_head(has, &peer->delivered.origin, peer->delivered.seq);
    }
    return error;
}

/* Returns the last event of the head's origin that at least `needed` of the vectors have. */
static uint64_t find_last(const struct gs_vector *others, uint32_t count, uint32_t needed, const struct gs_head *head) {
    uint64_t last = needed == 0 ? head->seq : 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t seq = gs_vector_seq(&others[i], &head->origin);
        uint32_t holders = 0;
        for (uint32_t j = 0; seq > last && j < count; j++) {
            holders += gs_vector_seq(&others[j], &head->origin) >= seq ? 1 : 0;
        }
        last = seq > last && holders >= needed ? seq : last;
    }
    return last;
}

int gs_copies_vector(const struct gs_core *core, uint32_t regions, struct gs_vector *ret_vector) {
    GS_ASSERT(regions > 0 && ret_vector->count == 0);
    const uint32_t members = gs_elsewhere_regions(core);
    const uint32_t needed = (regions < members ? regions : members) - 1;
    struct gs_vector *others = calloc(members, sizeof *others);
    uint32_t count = 0;
    int error = others == NULL ? GS_ENOMEM : 0;
    for (uint32_t i = 0; error == 0 && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (counts(core, trusted)) {
            error = list_stored(core, &trusted->key, &others[count++]);
        }
    }
    for (uint32_t i = 0; error == 0 && i < core->log.stored.count; i++) {
        const struct gs_head *head = &core->log.stored.heads[i];
        const uint64_t kept = needed == 1 ? gs_vector_seq(&core->waits->copied, &head->origin) : 0;
        const uint64_t last = find_last(others, count, needed, head);
        error = raise_head(ret_vector, &head->origin, least(head->seq, kept > last ? kept : last));
    }
    for (uint32_t i = 0; i < count; i++) {
        gs_vector_close(&others[i]);
    }
    free(others);
    return error;
}

/* When out of memory, the events only wait for another confirmation. */
void gs_copies_keep(struct gs_core *core, const struct gs_peer_state *peer) {
    if (counts(core, gs_trust_find_key(core->config.trust, &peer->key))) {
        for (uint32_t i = 0; i < core->log.stored.count; i++) {
            const struct gs_head *head = &core->log.stored.heads[i];
            const uint64_t told = gs_vector_seq(&peer->told, &head->origin);
            const uint64_t stored = gs_origin_equal(&peer->stored.origin, &head->origin) ? peer->stored.seq : 0;
            (void)raise_head(&core->waits->copied, &head->origin, least(head->seq, told > stored ? told : stored));
        }
    }
}

void gs_copies_close(struct gs_core *core) {
    gs_vector_close(&core->waits->copied);
}
