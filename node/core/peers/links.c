#include "node/core/peers/links.h"

#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/dismissal.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/start.h"
#include "node/core/peers/paths.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"
#include "node/core/waits/copies.h"

#include <stdlib.h>
#include <string.h>

static void send_ping(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    peer->ping_mono_ms = core->mono_ms;
    gs_paths_ping(core, peer, update);
}

/* The greeting comes before the response to the peer's start, which must know by then which types have homes, and the
 * time. */
int gs_links_up(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &event->peer.key);
    if (trusted == NULL || core->peers.count + core->peers.rejected_count == GS_CORE_PEERS_MAX) {
        gs_update_drop(update, event->peer.peer);
        return 0;
    }
    struct gs_peer_state *peer = &core->peers.list[core->peers.count++];
    *peer = (struct gs_peer_state){.id = event->peer.peer, .key = event->peer.key};
    peer->up_mono_ms = peer->heard_mono_ms = peer->acked_mono_ms = core->mono_ms;
    memcpy(peer->region, trusted->region, sizeof peer->region);
    size_t length = event->peer.address.length;
    length = length < sizeof peer->address ? length : sizeof peer->address - 1;
    if (length > 0) {
        memcpy(peer->address, event->peer.address.bytes, length);
    }
    gs_volatile_note_new_link(core);
    gs_admission_announce(core, peer, update);
    gs_homes_tell(core, peer, update);
    gs_dismissal_tell(core, peer, update);
    send_ping(core, peer, update);
    gs_instances_tell(core, peer, update);
    gs_members_peer_up(core, peer, update);
    return gs_sync_send_vector(core, peer, GS_VECTOR_URGENT, update);
}

static void remove_admitted(struct gs_core *core, gs_peer id) {
    struct gs_peer_state *peer = gs_peer_find(core, id);
    if (peer != NULL) {
        gs_volatile_peer_down(core, peer);
        gs_copies_keep(core, peer);
        gs_vector_close(&peer->known);
        gs_vector_close(&peer->told);
        gs_vector_close(&peer->base_told);
        gs_vector_close(&peer->base_stored);
        free(peer->spared);
        core->members->look_mono_ms = 0;
        core->clocks->news = true;
        core->peers.count--;
        *peer = core->peers.list[core->peers.count];
    }
}

void gs_links_reject(struct gs_core *core, const struct gs_peer_state *peer) {
    GS_ASSERT(gs_peer_find(core, peer->id) == peer);
    struct gs_peer_state *rejected = &core->peers.rejected[core->peers.rejected_count++];
    *rejected = (struct gs_peer_state){.id = peer->id,
                                       .key = peer->key,
                                       .vouched = peer->vouched,
                                       .heard_mono_ms = peer->heard_mono_ms,
                                       .admission = peer->admission,
                                       .clock = peer->clock};
    memcpy(rejected->region, peer->region, sizeof rejected->region);
    memcpy(rejected->address, peer->address, sizeof rejected->address);
    remove_admitted(core, rejected->id);
}

static struct gs_peer_state *find_rejected(struct gs_core *core, gs_peer id) {
    for (uint32_t i = 0; i < core->peers.rejected_count; i++) {
        if (core->peers.rejected[i].id == id) {
            return &core->peers.rejected[i];
        }
    }
    return NULL;
}

void gs_links_down(struct gs_core *core, gs_peer id, bool replaced) {
    struct gs_peer_state *rejected = find_rejected(core, id);
    gs_instances_link_down(core, id, replaced);
    remove_admitted(core, id);
    if (rejected != NULL) {
        *rejected = core->peers.rejected[--core->peers.rejected_count];
    }
}

void gs_links_hear(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                   struct gs_update *update) {
    GS_ASSERT(message->kind == GS_MESSAGE_LEVELS || message->kind == GS_MESSAGE_PING);
    struct gs_buffer pong = {0};
    if (message->kind == GS_MESSAGE_LEVELS) {
        peer->admission.level = message->level;
        peer->admission.oldest = message->oldest_level;
        return;
    }
    gs_clocks_hear(core, peer, message->time_ms);
    gs_message_write_ping(true, message->time_ms, &pong);
    gs_update_send(update, peer->id, &pong);
}

static int take_rejected(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                         struct gs_update *update) {
    switch (message->kind) {
    case GS_MESSAGE_PING:
        gs_links_hear(core, peer, message, update);
        return 0;
    case GS_MESSAGE_OWNED:
        gs_homes_told(core, &message->ask.owned);
        return 0;
    case GS_MESSAGE_STATEMENT:
        gs_instances_statement(core, peer, &message->statement, update);
        return 0;
    case GS_MESSAGE_HOLDINGS:
        return gs_start_holdings(core, peer, message, update);
    default:
        return 0;
    }
}

int gs_links_hear_rejected(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    struct gs_peer_state *peer = find_rejected(core, event->peer.peer);
    struct gs_message message = {0};
    if (peer == NULL) {
        return 0;
    }
    int error = gs_message_decode(event->peer.message.bytes, event->peer.message.length, &message);
    if (error != 0) {
        return 0;
    }
    peer->heard_mono_ms = core->mono_ms;
    error = take_rejected(core, peer, &message, update);
    gs_message_close(&message);
    return error;
}

static void tick_peer(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    if (core->mono_ms - peer->heard_mono_ms >= PEER_SILENCE_MS || gs_closing_ends_link(core, peer)) {
        gs_update_drop(update, peer->id);
        return;
    }
    if (core->mono_ms - peer->ping_mono_ms < GS_PING_INTERVAL_MS) {
        return;
    }
    if (core->mode.waiting_for_peers && !peer->vouched) {
        gs_instances_tell(core, peer, update);
    }
    gs_dismissal_tell(core, peer, update);
    send_ping(core, peer, update);
}

void gs_links_tick(struct gs_core *core, struct gs_update *update) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        tick_peer(core, &core->peers.list[i], update);
    }
    for (uint32_t i = 0; i < core->peers.rejected_count; i++) {
        tick_peer(core, &core->peers.rejected[i], update);
    }
}
