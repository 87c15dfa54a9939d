/* The question that comes before the first write of a start: does anybody hold more of our key than we do? If so, our
 * store has lost something (an old backup, a cloned or replaced disk), and to number on would give out numbers twice; a
 * new incarnation is safe. The same holds if somebody who might hold more can not be asked, or has just heard from
 * another run of our key. (Riak needed years to close this hole: riak_kv#726, #1094.)
 *
 * A start on the machine that ran before, whose log ends where that run has numbered last (numbered.h), needs no
 * answers: nobody can hold more. It waits for what time it is, and for what comes until then.
 *
 * A peer's answer covers all that it has seen, what waits in its causal queue included, and names the question: one
 * that was on its way from an earlier life answers nothing. A peer that lies costs us a new incarnation, at most one a
 * start; after the start only batches with our own signature count. */
#include "node/core/identity/start.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/exchange/update.h"
#include "node/core/identity/incarnation.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/private.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/peer.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/write/write.h"

#include <stdlib.h>
#include <string.h>

static bool has_vouched(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (core->peers.list[i].vouched && memcmp(&core->peers.list[i].key, key, sizeof *key) == 0) {
            return true;
        }
    }
    const struct gs_peer_state *rejected = gs_peer_find_rejected(core, key);
    return rejected != NULL && rejected->vouched;
}

/* A retired region has links, and takes batches, until its origins are closed. */
static bool takes_nothing(const struct gs_core *core, const gs_public_key *key) {
    return gs_closing_is_succeeded(core, key) || gs_closing_is_over(core, key);
}

/* True if every key that may have taken a batch of ours has answered. */
static bool all_vouched(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        if (!entry->revoked && !gs_key_is_own(core, &entry->key) && !takes_nothing(core, &entry->key) &&
            !has_vouched(core, &entry->key)) {
            return false;
        }
    }
    return true;
}

void gs_start_begin(struct gs_core *core) {
    core->start->deadline_mono_ms = core->mono_ms + core->config.start_wait_ms;
    gs_clocks_wait_until(core, core->mono_ms + GS_CLOCK_WAIT_MS);
    bool knows = core->start->is_witnessed && !core->start->asks_reachable && gs_clocks_are_known(core);
    core->mode.waiting_for_peers = core->config.start_wait_ms > 0 && !all_vouched(core) && !knows;
    core->stats.started = !core->mode.waiting_for_peers;
}

void gs_start_yield_to_rival(struct gs_core *core) {
    core->start->yields_to_rival = true;
}

static bool awaits_rival_check(const struct gs_core *core) {
    return core->start->yields_to_rival && !all_vouched(core) && core->mono_ms < core->start->deadline_mono_ms;
}

void gs_start_ask_clocks(struct gs_core *core) {
    uint64_t wait_ms = core->config.start_wait_ms < GS_CLOCK_WAIT_MS ? core->config.start_wait_ms : GS_CLOCK_WAIT_MS;
    core->start->deadline_mono_ms = core->mono_ms + wait_ms;
    gs_clocks_wait_until(core, core->start->deadline_mono_ms);
    if (core->start->yields_to_rival) {
        core->start->deadline_mono_ms = core->mono_ms + core->config.start_wait_ms;
    }
    core->mode.waiting_for_peers = !gs_clocks_are_known(core) || awaits_rival_check(core);
    core->start->awaits_only_clocks = core->mode.waiting_for_peers;
    core->stats.started = !core->mode.waiting_for_peers;
}

/* All of `origin` that is here: applied, waiting for its turn, or held. */
static struct gs_holding holding_of(const struct gs_core *core, const struct gs_origin_state *origin) {
    struct gs_holding holding = {.incarnation = origin->incarnation};
    const struct gs_head *applied = gs_vector_find(&core->origins.applied, &origin->origin);
    if (applied != NULL) {
        holding.seq = applied->seq;
        holding.hash = applied->hash;
    }
    for (const struct gs_waiting *waiting = origin->waiting; waiting != NULL; waiting = waiting->next) {
        if (waiting->last_seq > holding.seq) {
            holding.seq = waiting->last_seq;
            memset(&holding.hash, 0, sizeof holding.hash);
        }
    }
    const struct gs_held *held = gs_held_find(core, &origin->origin);
    if (held != NULL && held->last_seq > holding.seq) {
        holding.seq = held->last_seq;
        memset(&holding.hash, 0, sizeof holding.hash);
    }
    return holding;
}

void gs_start_answer(struct gs_core *core, struct gs_peer_state *peer, const gs_instance *asker,
                     struct gs_update *update) {
    struct gs_holding *holdings = calloc(core->origins.count + 1, sizeof *holdings);
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (memcmp(&core->origins.list[i]->key, &peer->key, sizeof peer->key) == 0) {
            struct gs_holding holding = holding_of(core, core->origins.list[i]);
            if (holding.seq > 0) {
                holdings[count++] = holding;
            }
        }
    }
    struct gs_buffer message = {0};
    bool rival = gs_instances_rival_alive(core, &peer->key, asker);
    gs_message_write_holdings(asker, rival, holdings, count, &message);
    free(holdings);
    gs_update_send(update, peer->id, &message);
}

/* As much, but something else, is more than we have, too. */
static bool is_more(const struct gs_core *core, const struct gs_holding *holding) {
    static const gs_hash unknown;
    gs_origin origin = gs_origin_derive(&core->config.keys.public_key, &holding->incarnation);
    const struct gs_head *ours = gs_vector_find(&core->origins.applied, &origin);
    if (ours == NULL || holding->seq > ours->seq) {
        return true;
    }
    return holding->seq == ours->seq && memcmp(&holding->hash, &unknown, GS_HASH_SIZE) != 0 &&
           memcmp(&holding->hash, &ours->hash, GS_HASH_SIZE) != 0;
}

/* True if what a peer holds is a reason to end our life. What a witnessed start lacks of earlier lives is none: numbers
 * are given out in this life alone, where they end as this machine has noted; the rest comes back like any region's. A
 * later life is one: somebody has gone on with our key elsewhere. */
static bool ends_life(const struct gs_core *core, const struct gs_holding *holding) {
    bool earlier = memcmp(&holding->incarnation, &core->origins.self->incarnation, sizeof holding->incarnation) < 0;
    return !(earlier && core->start->is_witnessed) && is_more(core, holding);
}

void gs_start_note_incarnation(struct gs_core *core, const gs_incarnation *incarnation) {
    uint64_t ms = 0;
    for (int i = 0; i < 6; i++) {
        ms = ms << 8 | incarnation->bytes[i];
    }
    if (ms <= gs_clocks_now(core) + core->config.max_skew_ms &&
        memcmp(incarnation->bytes, core->incarnation->latest_told.bytes, GS_INCARNATION_SIZE) > 0) {
        core->incarnation->latest_told = *incarnation;
    }
}

int gs_start_holdings(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                      struct gs_update *update) {
    if (!gs_instance_equal(&message->asker, &core->instances->statement.instance)) {
        return 0;
    }
    if (message->rival_alive) {
        gs_closing_note_rival(core);
    }
    if (!core->mode.waiting_for_peers) {
        return 0;
    }
    if (message->rival_alive && core->start->yields_to_rival) {
        core->mode.halted = true;
        return 0;
    }
    core->start->yields_to_rival = false;
    peer->vouched = true;
    /* The run that this machine has noted is over, or it would hold the note; others may not have noticed yet. */
    core->start->begin_anew = core->start->begin_anew || (message->rival_alive && !core->start->is_witnessed);
    for (uint32_t i = 0; i < message->holding_count; i++) {
        core->start->begin_anew = core->start->begin_anew || ends_life(core, &message->holdings[i]);
        gs_start_note_incarnation(core, &message->holdings[i].incarnation);
    }
    return gs_start_consider(core, update);
}

/* The catch-up waits for the peers that may still connect, so this delays a start by at most one round trip. */
static bool awaits_reachable_peer(const struct gs_core *core) {
    bool awaits = core->mode.catching_up && core->stats.catch_up.awaited_peers > 0;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        awaits = awaits || !core->peers.list[i].vouched;
    }
    return awaits && core->start->asks_reachable && !core->start->begin_anew && !all_vouched(core);
}

/* The new incarnation has begun; it takes writes when the events that the store has lost are back. */
static int consider_lost(struct gs_core *core, struct gs_update *update) {
    bool back = gs_vector_seq(&core->origins.applied, &core->config.lost.origin) >= core->config.lost.seq;
    if (!back && !gs_keepers_is_alone(core) && core->mono_ms < core->start->deadline_mono_ms) {
        return 0;
    }
    core->mode.waiting_for_peers = false;
    core->stats.started = true;
    return gs_backlog_drain(core, update);
}

int gs_start_consider(struct gs_core *core, struct gs_update *update) {
    if (!core->mode.waiting_for_peers || gs_bootstrap_is_active(core) || awaits_rival_check(core)) {
        return 0;
    }
    if (core->config.lost.seq > 0) {
        return consider_lost(core, update);
    }
    bool all = all_vouched(core) || core->start->awaits_only_clocks || core->start->is_witnessed;
    bool timed_out = core->mono_ms >= core->start->deadline_mono_ms;
    if ((((!core->start->begin_anew && !all) || awaits_reachable_peer(core)) && !timed_out) ||
        !gs_clocks_are_known(core)) {
        return 0;
    }
    bool anew = (core->start->begin_anew || !all) && !core->start->awaits_only_clocks;
    core->mode.waiting_for_peers = core->start->awaits_only_clocks = false;
    core->start->yields_to_rival = false;
    core->stats.started = true;
    if (anew && !core->start->begin_anew) {
        gs_confirm_remember(core);
    }
    int error = anew ? gs_core_reincarnate(core) : gs_clocks_tick(core, update);
    return error != 0 ? error : gs_backlog_drain(core, update);
}

uint64_t gs_start_deadline(const struct gs_core *core) {
    if (!core->mode.waiting_for_peers) {
        return UINT64_MAX;
    }
    uint64_t clocks = gs_clocks_wait_deadline(core);
    return clocks > core->mono_ms && clocks < core->start->deadline_mono_ms ? clocks : core->start->deadline_mono_ms;
}
