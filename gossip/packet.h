/* Packets, in which two regions exchange messages through other regions (gossip/FORMAT.md, "Relays"). The sender
 * signs everything except the path. This module encodes and verifies; node/core/peers/relay.h routes packets and
 * rejects replays. */
#ifndef GS_GOSSIP_PACKET_H
#define GS_GOSSIP_PACKET_H

#include "gossip/identity.h"

#include <globalstate/codec.h>

enum { GS_PACKET_RELAYS_MAX = 4, GS_PACKET_MESSAGES_MAX = 512 * 1024 /* bytes */ };

enum gs_packet_purpose {
    GS_PACKET_SEEK = 0,  /* searches for a path; each relay appends itself */
    GS_PACKET_FOUND = 1, /* responds to a search, along its reversed path */
    GS_PACKET_CARRY = 2  /* carries messages along a known path */
};

/* The relays between the sender and the receiver, in that order. */
struct gs_packet_path {
    uint32_t count;
    gs_public_key keys[GS_PACKET_RELAYS_MAX];
};

struct gs_packet_stamp {
    uint64_t session; /* random; a restart changes it */
    uint64_t number;  /* increases with each packet of the session */
};

struct gs_packet {
    struct gs_packet_path path;
    gs_public_key from, to;
    enum gs_packet_purpose purpose;
    struct gs_packet_stamp stamp;
    struct gs_packet_stamp echo; /* a stamp of the receiver, which shows that the packet is recent */
    uint64_t seq;                /* the sender's last stored event, which the packet may overtake */
    struct gs_slice messages;    /* borrowed; a sequence of MessagePack bins, each with one message */
    struct gs_slice content;     /* borrowed; all of the above except the path, encoded and signed */
};

/* Returns the key's position on the way: 0 for the sender, 1 for the first relay, and so on. -1 if it has none. The
 * receiver has none. */
int gs_packet_position(const struct gs_packet *packet, const gs_public_key *key);

/* Encodes and signs the fields into `storage`, an empty buffer of the caller, from which `content` then borrows. */
void gs_packet_sign(struct gs_packet *packet, const gs_cluster *cluster, const struct gs_key_pair *keys,
                    struct gs_buffer *storage);
/* Returns 0, GS_ECLUSTER or GS_ESIGNATURE. Until then, the fields are good only for forwarding. */
int gs_packet_verify(const struct gs_packet *packet, const gs_cluster *cluster);

/* Decodes what follows the kind in a message of `length` elements. No key occurs twice in the result. Returns 0 or the
 * reader's error. */
int gs_packet_read(struct gs_reader *reader, uint32_t length, struct gs_packet *ret_packet);
/* Appends a complete message with the packet's `path` and `content`. */
void gs_message_write_packet(const struct gs_packet *packet, struct gs_buffer *out);

#endif
