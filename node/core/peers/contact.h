/* What relay.c and paths.c share. */
#ifndef GS_NODE_CORE_PEERS_CONTACT_H
#define GS_NODE_CORE_PEERS_CONTACT_H

#include "node/core/peers/peer.h"

struct gs_members;

enum { GS_STAMP_TIME_SHIFT = 10 /* the upper bits of a stamp's number are the monotonic time of its signing */ };

/* What this node holds for exchanging packets with one member. */
struct gs_contact {
    struct gs_peer_state peer; /* first, so that a relayed peer converts to its contact */
    bool is_open;              /* `peer` is listed in gs_members.relayed */
    struct gs_packet_path path;
    struct gs_packet_stamp ours;   /* of the last packet that this node signed */
    struct gs_packet_stamp theirs; /* of the last packet that this node accepted */
    uint64_t seq;                  /* the `seq` of that packet */
    uint64_t echoed;               /* the number that it echoed */
    struct gs_packet_stamp sought; /* of the member's last search, which arrives over several paths */
    uint64_t seek_mono_ms;         /* when this node last searched; 0: not since the last failure began */
    uint64_t search_end_mono_ms;
    struct gs_buffer outbox; /* the messages for the next packet */
};

/* Returns the time from which a link or path counts as failing, unless the peer responds before. */
uint64_t gs_relay_failure_mono_ms(const struct gs_peer_state *peer);
/* False for a relayed peer whose link works. Two busy members would otherwise keep each other's paths in use. */
bool gs_relay_is_needed(const struct gs_core *core, const struct gs_peer_state *peer);

/* Removes the relayed peer, if there is one. The stamps remain. */
void gs_contact_close(struct gs_members *members, struct gs_contact *contact);
/* Completes, signs and sends a packet that has its purpose, path, echo and messages. */
void gs_contact_post(struct gs_core *core, struct gs_contact *contact, struct gs_packet *packet,
                     struct gs_update *update);
/* Sends the outbox in one packet. */
void gs_contact_flush(struct gs_core *core, struct gs_contact *contact, struct gs_update *update);

#endif
