/* The life of a link: its greeting, its heartbeats, its rejection (admission.h), and its end.
 *
 * The functions that return an int return 0 or an error that is fatal to the core. */
#ifndef GS_NODE_CORE_PEERS_LINKS_H
#define GS_NODE_CORE_PEERS_LINKS_H

#include "node/core/peers/peer.h"

enum { GS_PING_INTERVAL_MS = 1000 };

int gs_links_up(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
void gs_links_down(struct gs_core *core, gs_peer id, bool replaced);
/* Moves an admitted peer to the rejected ones, which invalidates `peer`. */
void gs_links_reject(struct gs_core *core, const struct gs_peer_state *peer);
/* Takes a message of the kind GS_MESSAGE_LEVELS or GS_MESSAGE_PING. */
void gs_links_hear(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                   struct gs_update *update);
/* Takes a GS_CORE_MESSAGE event whose link is not admitted. */
int gs_links_hear_rejected(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* Sends the heartbeats, and closes silent links. */
void gs_links_tick(struct gs_core *core, struct gs_update *update);

#endif
