#include "node/core/peers/forward.h"

#include "node/core/exchange/update.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"

enum {
    /* A search goes to this many other members, and to one fewer at each relay. It thus tries every path among five
     * regions, and a random sample among more. */
    FAN_OUT = 3,
    FEED_MS = 1500 /* three heartbeats of a relayed peer */
};

static uint64_t bit_of(const gs_public_key *key) {
    return UINT64_C(1) << (key->bytes[0] % 64);
}

bool gs_forward_feeds(const struct gs_core *core, const struct gs_peer_state *link, const gs_public_key *member) {
    return core->mono_ms < link->feed.until_mono_ms && (link->feed.members & bit_of(member)) != 0;
}

/* All packets use one lane, because the receiver discards those that were overtaken. */
static void send_to(const struct gs_peer_state *link, const struct gs_packet *packet, struct gs_update *update) {
    struct gs_buffer message = {0};
    gs_message_write_packet(packet, &message);
    gs_update_send_in(update, link->id, GS_LANE_FRESH, &message);
}

static void spread(struct gs_core *core, const struct gs_packet *packet, struct gs_update *update) {
    const uint32_t relays = packet->path.count;
    const struct gs_peer_state *receiver = gs_members_link(core, &packet->to);
    const uint32_t first = core->peers.count > FAN_OUT ? (uint32_t)gs_rng_below(&core->rng, core->peers.count) : 0;
    uint32_t left = relays == GS_PACKET_RELAYS_MAX ? 0 : relays < FAN_OUT ? FAN_OUT - relays : 1;
    if (relays > 0 && gs_detector_hears(core, receiver)) {
        send_to(receiver, packet, update);
    }
    for (uint32_t i = 0; left > 0 && i < core->peers.count; i++) {
        const struct gs_peer_state *link = &core->peers.list[(first + i) % core->peers.count];
        if (link != receiver && gs_detector_hears(core, link) && gs_packet_position(packet, &link->key) < 0) {
            send_to(link, packet, update);
            left--;
        }
    }
}

void gs_forward_packet(struct gs_core *core, const struct gs_packet *packet, struct gs_update *update) {
    if (packet->purpose == GS_PACKET_SEEK) {
        spread(core, packet, update);
        return;
    }
    const uint32_t position = (uint32_t)gs_packet_position(packet, &core->config.keys.public_key);
    struct gs_peer_state *next =
        gs_members_link(core, position < packet->path.count ? &packet->path.keys[position] : &packet->to);
    if (next != NULL && position > 0 && packet->purpose == GS_PACKET_CARRY) {
        if (!gs_forward_feeds(core, next, &packet->from)) {
            next->feed.members = (core->mono_ms < next->feed.until_mono_ms ? next->feed.members : 0);
            next->feed.members |= bit_of(&packet->from);
            next->feed.group = 0;
        }
        next->feed.until_mono_ms = core->mono_ms + FEED_MS;
    }
    if (next != NULL) {
        send_to(next, packet, update);
    }
}
