#include "node/core/peers/paths.h"

#include "node/core/origins/stable.h"
#include "node/core/peers/contact.h"
#include "node/core/peers/forward.h"
#include "node/core/peers/private.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

#include <stdlib.h>
#include <string.h>

enum {
    SEARCH_MS = 300,     /* requests wait this long for a path, plus gs_detector_detour */
    HEARTBEAT_MS = 500,  /* the interval of pings to a relayed peer, and of searches */
    DEAD_SEEK_MS = 5000, /* the interval of searches for a dead member, unless a link is younger than this */
    UNUSED_MS = 3000,    /* a relayed peer is removed after this much silence */
    PING_MS = 100        /* the least interval of pings */
};

static bool is_enabled(const struct gs_core *core) {
    return core->members->count > 1;
}

/* NULL for a key that is no longer a member. */
static struct gs_contact *obtain_contact(struct gs_core *core, struct gs_member_entry *entry) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &entry->key);
    if (trusted == NULL || !gs_stable_counts(core, trusted) || core->mode.retired) {
        return NULL;
    }
    if (entry->contact == NULL) {
        entry->contact = calloc(1, sizeof *entry->contact);
        entry->contact->peer = (struct gs_peer_state){.is_relayed = true, .key = entry->key};
        memcpy(entry->contact->peer.region, trusted->region, sizeof trusted->region);
        gs_rng_bytes(&core->rng, &entry->contact->ours.session, sizeof entry->contact->ours.session);
    }
    return entry->contact;
}

void gs_paths_ping(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_buffer message = {0};
    if ((peer->checked_mono_ms != 0 && core->mono_ms - peer->checked_mono_ms < PING_MS) ||
        !gs_relay_is_needed(core, peer)) {
        return;
    }
    peer->unanswered_mono_ms = peer->unanswered_mono_ms != 0 ? peer->unanswered_mono_ms : core->mono_ms;
    peer->checked_mono_ms = core->mono_ms;
    peer->is_ping_due = false;
    gs_message_write_ping(false, gs_clocks_stamp(core), &message);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
}

void gs_paths_note_pong(struct gs_core *core, struct gs_peer_state *peer) {
    struct gs_member_entry *entry = gs_members_find(core, &peer->key);
    struct gs_contact *contact = entry != NULL ? entry->contact : NULL;
    peer->unanswered_mono_ms = peer->checked_mono_ms + peer->round_trip_ms > core->mono_ms ? peer->checked_mono_ms : 0;
    if (contact == NULL) {
        return;
    }
    contact->seek_mono_ms = contact->search_end_mono_ms = 0;
    if (peer->is_relayed) {
        gs_detector_vouched(core, entry, &contact->path.keys[0]);
    } else if (contact->is_open) { /* the link works again */
        gs_contact_close(core->members, contact);
        gs_waits_wake(core);
    }
}

/* Accepts each packet at most once, and only soon after its signing. The echo orders the packets of different
 * sessions of the member, and is never valid after a restart of this node. */
static bool accept_stamp(struct gs_core *core, struct gs_contact *contact, const struct gs_packet *packet) {
    const uint64_t echo = packet->echo.number;
    const bool is_recent =
        packet->echo.session == contact->ours.session && echo >> GS_STAMP_TIME_SHIFT <= core->mono_ms &&
        (echo >> GS_STAMP_TIME_SHIFT) + GS_RELAY_FRESH_MS + gs_detector_detour(core) >= core->mono_ms;
    const bool is_new =
        echo > contact->echoed || (echo == contact->echoed && packet->stamp.number > contact->theirs.number);
    if (!is_recent || !is_new) {
        return false;
    }
    if (packet->stamp.session != contact->theirs.session) { /* the member may have lost what it confirmed */
        gs_contact_close(core->members, contact);
        contact->peer.stored.seq = contact->peer.wants.seq = 0;
        contact->peer.id = packet->stamp.session | UINT64_C(1) << 63; /* the ids of links lack this bit */
    }
    contact->theirs = packet->stamp;
    contact->echoed = echo;
    contact->seq = packet->seq;
    return true;
}

/* Handles a verified packet for this node. */
static void arrive(struct gs_core *core, struct gs_contact *contact, const struct gs_packet *packet,
                   struct gs_peer_state **ret_sender, struct gs_update *update) {
    struct gs_peer_state *peer = &contact->peer;
    struct gs_packet_path back = {.count = packet->path.count};
    for (uint32_t i = 0; i < back.count; i++) {
        back.keys[i] = packet->path.keys[back.count - 1 - i];
    }
    const bool is_accepted = accept_stamp(core, contact, packet);
    if (packet->purpose == GS_PACKET_SEEK) { /* it may be a replay, so it changes neither the path nor the peer */
        struct gs_packet found = {.purpose = GS_PACKET_FOUND, .path = back, .echo = packet->stamp};
        contact->sought = packet->stamp;
        gs_contact_post(core, contact, &found, update);
        return;
    }
    if (!is_accepted) {
        return;
    }
    if (!contact->is_open || packet->purpose == GS_PACKET_FOUND) {
        const uint64_t age_ms = core->mono_ms - (packet->echo.number >> GS_STAMP_TIME_SHIFT);
        peer->round_trip_ms = packet->purpose == GS_PACKET_FOUND ? age_ms : gs_detector_detour(core);
        peer->acked_mono_ms = core->mono_ms;
        peer->checked_mono_ms = peer->asked_seq = 0;
        core->members->look_mono_ms = 0;
        if (gs_relay_is_needed(core, peer)) {
            gs_waits_ask_again(core);
        }
    }
    if (!contact->is_open) {
        core->members->relayed[core->members->relayed_count++] = peer;
        contact->is_open = true;
    }
    contact->path = back;
    peer->heard_mono_ms = core->mono_ms;
    if (packet->purpose == GS_PACKET_FOUND) {
        gs_paths_note_pong(core, peer);
    }
    *ret_sender = peer;
}

static bool is_within_rate(const struct gs_core *core, struct gs_peer_state *link, size_t bytes) {
    if (core->mono_ms - link->packets_mono_ms >= 1000) {
        link->packets_mono_ms = core->mono_ms;
        link->packets = 0;
    }
    link->packets += 1 + bytes / GS_RELAY_RATE_BYTES;
    return link->packets <= GS_RELAY_RATE_MAX;
}

void gs_paths_receive(struct gs_core *core, struct gs_peer_state *link, const struct gs_packet *packet,
                      struct gs_peer_state **ret_sender, struct gs_update *update) {
    const gs_public_key *own = &core->config.keys.public_key;
    const int previous = gs_packet_position(packet, &link->key);
    const bool is_last = previous == (int)packet->path.count;
    if (!is_enabled(core) || previous < 0 || !is_within_rate(core, link, packet->content.length)) {
        return;
    }
    if (memcmp(&packet->to, own, sizeof *own) != 0) { /* each hop advances by one position, so nothing circulates */
        struct gs_packet onward = *packet;
        if (packet->purpose == GS_PACKET_SEEK && is_last && previous < GS_PACKET_RELAYS_MAX) {
            onward.path.keys[onward.path.count++] = *own;
        }
        if (gs_packet_position(&onward, own) == previous + 1) {
            gs_forward_packet(core, &onward, update);
        }
        return;
    }
    struct gs_member_entry *entry = is_last && previous > 0 ? gs_members_find(core, &packet->from) : NULL;
    struct gs_contact *contact = entry != NULL ? obtain_contact(core, entry) : NULL;
    /* An invalid signature does not close the link, because any relay on the path may be at fault. */
    if (contact != NULL && memcmp(&contact->sought, &packet->stamp, sizeof packet->stamp) != 0 &&
        gs_packet_verify(packet, &core->config.cluster) == 0) {
        arrive(core, contact, packet, ret_sender, update);
    }
}

/* Keeps a path to a member whose link is failing. */
static void maintain(struct gs_core *core, const struct gs_member_entry *entry, uint64_t seek_ms,
                     struct gs_update *update) {
    struct gs_contact *contact = entry->contact;
    const uint64_t detour_ms = gs_detector_detour(core);
    const bool pings = contact->is_open && core->mono_ms - contact->peer.checked_mono_ms >= HEARTBEAT_MS;
    if (pings) {
        gs_paths_ping(core, &contact->peer, update);
    }
    const bool is_first = contact->seek_mono_ms == 0;
    if ((contact->is_open && gs_relay_works(core, &contact->peer)) ||
        (!is_first && core->mono_ms - contact->seek_mono_ms < seek_ms + detour_ms)) {
        return;
    }
    contact->seek_mono_ms = core->mono_ms;
    const uint32_t sends = update->send_count;
    struct gs_packet seek = {.purpose = GS_PACKET_SEEK, .echo = contact->theirs};
    gs_contact_post(core, contact, &seek, update);
    if (is_first && update->send_count > sends && entry->life == GS_PEER_ALIVE) {
        contact->search_end_mono_ms = core->mono_ms + SEARCH_MS + detour_ms;
    }
}

void gs_paths_look(struct gs_core *core, struct gs_update *update) {
    if (core->members->relay_mono_ms == 0 || core->mono_ms < core->members->relay_mono_ms) {
        return;
    }
    uint64_t dead_seek_ms = DEAD_SEEK_MS;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        dead_seek_ms = core->mono_ms - core->peers.list[i].up_mono_ms < DEAD_SEEK_MS ? HEARTBEAT_MS : dead_seek_ms;
    }
    for (uint32_t i = 0; i < core->members->count; i++) {
        struct gs_member_entry *entry = core->members->entries[i];
        const bool may_relay = is_enabled(core) && entry->life != GS_PEER_LEFT && core->peers.count > 0;
        if (entry->contact != NULL && (!may_relay || core->mono_ms - entry->contact->peer.heard_mono_ms >= UNUSED_MS)) {
            gs_contact_close(core->members, entry->contact);
        }
        if (may_relay && !gs_relay_works(core, gs_members_link(core, &entry->key)) &&
            obtain_contact(core, entry) != NULL) {
            maintain(core, entry, entry->life == GS_PEER_DEAD ? dead_seek_ms : HEARTBEAT_MS, update);
        }
    }
}

void gs_paths_flush(struct gs_core *core, struct gs_update *update) {
    const uint32_t count = is_enabled(core) ? gs_relay_peer_count(core) : 0;
    uint64_t next = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        struct gs_contact *contact = peer->is_relayed ? (struct gs_contact *)peer : NULL;
        if (peer->is_ping_due) {
            gs_paths_ping(core, peer, update);
        }
        peer->is_ping_due = peer->is_ping_due && gs_relay_is_needed(core, peer);
        uint64_t due = peer->is_ping_due ? peer->checked_mono_ms + PING_MS : gs_relay_failure_mono_ms(peer);
        if (contact != NULL && contact->outbox.length > 0) {
            /* Under load, one signature serves the messages of a millisecond. */
            const bool waits = contact->ours.number >> GS_STAMP_TIME_SHIFT == core->mono_ms;
            if (!waits) {
                gs_contact_flush(core, contact, update);
            }
            due = waits ? core->mono_ms + 1 : due;
        }
        next = due > core->mono_ms && (next == 0 || due < next) ? due : next;
    }
    core->members->relay_mono_ms = next;
}
