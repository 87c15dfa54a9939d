/* Forwards packets over links. A relay verifies nothing, and stores no packet and no route. */
#ifndef GS_NODE_CORE_PEERS_FORWARD_H
#define GS_NODE_CORE_PEERS_FORWARD_H

#include "node/core/peers/peer.h"

/* Sends a packet on from this node, which is its sender or is on its path. Drops it if there is no link for it. */
void gs_forward_packet(struct gs_core *core, const struct gs_packet *packet, struct gs_update *update);
/* True if this node has recently forwarded messages of the member to `link`. The member's events must then follow
 * without delay, because requests are fulfilled by events. May be true for other members too. */
bool gs_forward_feeds(const struct gs_core *core, const struct gs_peer_state *link, const gs_public_key *member);

#endif
