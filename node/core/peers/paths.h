/* Detects failing links by their pings, searches for paths through other members, and accepts the packets that arrive
 * over them. This creates and removes the relayed peers of relay.h. */
#ifndef GS_NODE_CORE_PEERS_PATHS_H
#define GS_NODE_CORE_PEERS_PATHS_H

#include "node/core/peers/peer.h"

enum {
    GS_RELAY_FRESH_MS = 5000,  /* a packet must echo a stamp of at most this age, plus gs_detector_detour */
    GS_RELAY_RATE_MAX = 4096,  /* the packets per second that a link may deliver */
    GS_RELAY_RATE_BYTES = 4096 /* a packet counts once more for each multiple of this size */
};

/* Sends nothing if a ping was just sent, or to a relayed peer whose link works. */
void gs_paths_ping(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
/* Call when the peer has responded to a ping. */
void gs_paths_note_pong(struct gs_core *core, struct gs_peer_state *peer);

/* Handles a packet from a link. Sets `*ret_sender` if its messages are to be delivered to this node. */
void gs_paths_receive(struct gs_core *core, struct gs_peer_state *link, const struct gs_packet *packet,
                      struct gs_peer_state **ret_sender, struct gs_update *update);
/* Searches for paths, and maintains those that are in use. */
void gs_paths_look(struct gs_core *core, struct gs_update *update);
/* Sends the step's relayed messages, and schedules the next gs_paths_look. */
void gs_paths_flush(struct gs_core *core, struct gs_update *update);

#endif
