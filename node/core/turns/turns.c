/* The state of this region's claims: whether they are void, and who has confirmed them. */
#include "node/core/turns/turns.h"

#include "gossip/identity.h"
#include "node/base/assertion.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/peers/sync.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/turns/private.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

void gs_turn_id(struct gs_slice type, struct gs_slice id, char ret_id[GS_TURN_ID_SIZE]) {
    uint8_t hash[16];
    gs_hash16("gs-turn-v1", type.bytes, type.length, id.bytes, id.length, hash);
    sodium_bin2hex(ret_id, GS_TURN_ID_SIZE, hash, sizeof hash);
}

struct gs_turn *gs_turns_find(const struct gs_core *core, struct gs_slice record_id) {
    for (uint32_t i = 0; i < core->turns->count; i++) {
        if (gs_slice_is(record_id, core->turns->list[i].id)) {
            return &core->turns->list[i];
        }
    }
    return NULL;
}

bool gs_turn_is_claimed(const struct gs_core *core, const struct gs_turn *turn) {
    return turn->seq != 0 && !turn->is_void && gs_origin_equal(&turn->origin, &core->origins.self->origin);
}

bool gs_turns_is_linked(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    const struct gs_member_entry *member = gs_members_find(core, &trusted->key);
    return gs_joining_counts(core, trusted) &&
           (gs_members_link(core, &trusted->key) != NULL || (member != NULL && member->life == GS_PEER_ALIVE));
}

/* True if an applied batch of the member depends on the claim. Such a batch may arrive through other regions. */
static bool log_confirms(const struct gs_core *core, const gs_public_key *key, const struct gs_turn *turn) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->is_latest && memcmp(&origin->key, key, sizeof *key) == 0) {
            return gs_vector_seq(&origin->witnessed, &turn->origin) >= turn->seq;
        }
    }
    return false;
}

/* True if the peer's version vector has the claim, and the peer's own events in that vector are applied here. This is
 * the confirmation of a peer that writes no batch for it: it may not write at the moment. Origins
 * that one side does not accept from the other are left out. */
static bool vector_confirms(const struct gs_core *core, const struct gs_peer_state *peer, const struct gs_turn *turn) {
    bool confirms = gs_vector_seq(&peer->told, &turn->origin) >= turn->seq;
    for (uint32_t i = 0; !confirms && i < peer->spared_count; i++) {
        confirms = gs_origin_equal(&peer->spared[i].origin, &turn->origin);
    }
    for (uint32_t i = 0; confirms && i < peer->told.count; i++) {
        const struct gs_head *head = &peer->told.heads[i];
        const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
        bool is_third_party = origin != NULL && memcmp(&origin->key, &peer->key, sizeof peer->key) != 0;
        confirms = is_third_party || gs_sync_is_spared(core, origin) ||
                   gs_vector_seq(&core->origins.applied, &head->origin) >= head->seq;
    }
    return confirms;
}

const char *gs_turn_find_unconfirmed(const struct gs_core *core, const struct gs_turn *turn) {
    GS_ASSERT(turn->seq != 0);
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_peer_state *peer = gs_members_link(core, &trusted->key);
        if (gs_turns_is_linked(core, trusted) && !log_confirms(core, &trusted->key, turn) &&
            (peer == NULL || !vector_confirms(core, peer, turn))) {
            return trusted->region;
        }
    }
    return NULL;
}

static bool voids_claim(const struct gs_core *core, const struct gs_change *change) {
    const char *region = core->origins.self->region;
    int order =
        change->path.depth == 0 ? 0 : gs_slice_compare(change->path.names[0], gs_slice_make(region, strlen(region)));
    return change->kind == GS_OP_UNSET ? order == 0 : order <= 0;
}

void gs_turns_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta) {
    if (!gs_slice_is(gs_cell_type(cell), GS_TURN_TYPE) || core->mode.recovering ||
        gs_origin_equal(&delta->origin, &core->origins.self->origin)) {
        return;
    }
    struct gs_turn *turn = gs_turns_find(core, gs_cell_id(cell));
    bool is_claim = false;
    for (uint32_t i = 0; i < delta->count; i++) {
        is_claim = is_claim || delta->changes[i].kind != GS_OP_UNSET;
        if (turn != NULL && turn->seq != 0 && voids_claim(core, &delta->changes[i])) {
            turn->is_void = true;
        }
    }
    if (is_claim) {
        gs_ack_schedule(core, 0);
    }
    if (is_claim && turn != NULL && !gs_turn_is_claimed(core, turn)) {
        turn->blocked_mono_ms = core->mono_ms;
    }
}

uint64_t gs_turns_deadline(const struct gs_core *core) {
    uint64_t next = UINT64_MAX;
    for (uint32_t i = 0; i < core->turns->count; i++) {
        const struct gs_turn *turn = &core->turns->list[i];
        uint64_t due = turn->is_void ? core->mono_ms : turn->until_mono_ms;
        next = due < next ? due : next;
    }
    return next;
}

void gs_turns_close(struct gs_core *core) {
    free(core->turns->list);
    *core->turns = (struct gs_turns){0};
}
