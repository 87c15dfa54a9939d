#include "node/core/peers/relay.h"

#include "node/base/assertion.h"
#include "node/core/exchange/update.h"
#include "node/core/peers/contact.h"
#include "node/core/peers/forward.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"

#include <stdlib.h>

enum {
    LATE_MS = 150,           /* a pong is late after this time, plus one and a half round trips */
    SILENT_MS = 1400,        /* the search begins shortly before gs_detector_hears becomes false */
    OUTBOX_BYTES = 64 * 1024 /* a packet is sent early at this size */
};

uint64_t gs_relay_failure_mono_ms(const struct gs_peer_state *peer) {
    const uint64_t silent = peer->heard_mono_ms + SILENT_MS;
    const uint64_t late = peer->unanswered_mono_ms + LATE_MS + peer->round_trip_ms * 3 / 2;
    const bool is_measured = peer->acked_mono_ms != peer->up_mono_ms;
    return peer->unanswered_mono_ms != 0 && is_measured && late < silent ? late : silent;
}

bool gs_relay_works(const struct gs_core *core, const struct gs_peer_state *peer) {
    return peer != NULL && core->mono_ms < gs_relay_failure_mono_ms(peer);
}

static struct gs_contact *find_contact(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_member_entry *entry = gs_members_find(core, key);
    return entry != NULL ? entry->contact : NULL;
}

void gs_contact_close(struct gs_members *members, struct gs_contact *contact) {
    for (uint32_t i = 0; contact != NULL && contact->is_open; i++) {
        if (members->relayed[i] == &contact->peer) {
            members->relayed[i] = members->relayed[--members->relayed_count];
            contact->is_open = contact->peer.heard = false;
            contact->peer.unanswered_mono_ms = 0;
            gs_vector_close(&contact->peer.told);
            gs_buffer_close(&contact->outbox);
        }
    }
}

void gs_relay_forget(struct gs_core *core, struct gs_member_entry *entry) {
    gs_contact_close(core->members, entry->contact);
    free(entry->contact);
    entry->contact = NULL;
}

struct gs_peer_state *gs_relay_peer(const struct gs_core *core, const gs_public_key *key) {
    struct gs_peer_state *link = gs_members_link(core, key);
    struct gs_contact *contact =
        core->members->relayed_count == 0 || gs_relay_works(core, link) ? NULL : find_contact(core, key);
    const bool is_better =
        contact != NULL && contact->is_open && (link == NULL || gs_detector_hears(core, &contact->peer));
    return is_better ? &contact->peer : link;
}

bool gs_relay_reaches(const struct gs_core *core, const gs_public_key *key) {
    return gs_detector_hears(core, gs_relay_peer(core, key));
}

bool gs_relay_surely_reaches(const struct gs_core *core, const gs_public_key *key) {
    enum gs_peer_life life;
    enum gs_peer_reach reach;
    gs_core_peer_life(core, key, &life, &reach);
    return reach != GS_REACH_NONE && gs_relay_reaches(core, key);
}

uint64_t gs_relay_search_end(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_contact *contact = find_contact(core, key);
    return contact != NULL ? contact->search_end_mono_ms : 0;
}

uint32_t gs_relay_peer_count(const struct gs_core *core) {
    return core->peers.count + core->members->relayed_count;
}

struct gs_peer_state *gs_relay_peer_at(const struct gs_core *core, uint32_t index) {
    return index < core->peers.count ? (struct gs_peer_state *)&core->peers.list[index]
                                     : core->members->relayed[index - core->peers.count];
}

struct gs_peer_state *gs_relay_find(const struct gs_core *core, gs_peer id) {
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        if (gs_relay_peer_at(core, i)->id == id) {
            return gs_relay_peer_at(core, i);
        }
    }
    return NULL;
}

/* On a link, a request does not overtake the sender's pushes. `known` also has what this node has sent to the peer, and
 * that can be the peer's own later events, which came through other regions while the link was stalled. */
uint64_t gs_relay_sent_after(const struct gs_peer_state *peer, const gs_origin *origin) {
    const uint64_t told = gs_vector_seq(&peer->told, origin);
    if (peer->is_relayed) {
        return ((const struct gs_contact *)peer)->seq;
    }
    return gs_origin_equal(&peer->delivered.origin, origin) && peer->delivered.seq > told ? peer->delivered.seq : told;
}

void gs_contact_post(struct gs_core *core, struct gs_contact *contact, struct gs_packet *packet,
                     struct gs_update *update) {
    struct gs_buffer storage = {0};
    const uint64_t now = core->mono_ms << GS_STAMP_TIME_SHIFT;
    contact->ours.number = now > contact->ours.number ? now : contact->ours.number + 1;
    packet->from = core->config.keys.public_key;
    packet->to = contact->peer.key;
    packet->stamp = contact->ours;
    packet->seq = gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    gs_packet_sign(packet, &core->config.cluster, &core->config.keys, &storage);
    gs_forward_packet(core, packet, update);
    gs_buffer_close(&storage);
}

void gs_contact_flush(struct gs_core *core, struct gs_contact *contact, struct gs_update *update) {
    struct gs_packet packet = {.purpose = GS_PACKET_CARRY,
                               .path = contact->path,
                               .echo = contact->theirs,
                               .messages = gs_slice_make(contact->outbox.bytes, contact->outbox.length)};
    gs_contact_post(core, contact, &packet, update);
    gs_buffer_close(&contact->outbox);
}

void gs_relay_send(struct gs_core *core, struct gs_peer_state *peer, enum gs_lane lane, struct gs_buffer *message,
                   struct gs_update *update) {
    if (!peer->is_relayed) {
        gs_update_send_in(update, peer->id, lane, message);
        return;
    }
    struct gs_contact *contact = (struct gs_contact *)peer;
    GS_ASSERT(contact->is_open && message->length < GS_PACKET_MESSAGES_MAX - 2 * OUTBOX_BYTES);
    gs_write_bin(&contact->outbox, message->bytes, message->length);
    gs_buffer_close(message);
    const bool is_full = contact->outbox.length >= OUTBOX_BYTES;
    if (is_full) {
        gs_contact_flush(core, contact, update);
    }
}

bool gs_relay_is_needed(const struct gs_core *core, const struct gs_peer_state *peer) {
    return !peer->is_relayed || !gs_relay_works(core, gs_members_link(core, &peer->key));
}

void gs_relay_ask(struct gs_core *core, struct gs_peer_state *peer, enum gs_lane lane, struct gs_buffer *message,
                  struct gs_update *update) {
    if (gs_relay_is_needed(core, peer)) {
        gs_relay_send(core, peer, lane, message, update);
    }
    gs_buffer_close(message);
    peer->is_ping_due = true;
}
