/* Decides whether a link's peer runs a version that this node replicates with.
 *
 * A node begins each link with its feature level and the oldest one that it admits. A peer that sends a ping without
 * having announced them is too old. The declarations in the log (forms.h) do not count, because they may precede an
 * upgrade.
 *
 * A rejected link stays open, but is in gs_peers.rejected, so other modules regard the peer as unreachable. It carries
 * only heartbeats and the question of a start (identity/start.h), which spares both sides a new incarnation. */
#ifndef GS_NODE_CORE_PEERS_ADMISSION_H
#define GS_NODE_CORE_PEERS_ADMISSION_H

#include "gossip/message.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

/* The feature levels that a link's peer has announced, or zeros. */
struct gs_admission {
    uint32_t level, oldest;
};

/* True if the peer must be rejected. Call it only after the peer has sent its levels or a ping. A core without a
 * version announces nothing and rejects no peer. */
bool gs_admission_rejects(const struct gs_core *core, const struct gs_peer_state *peer);
/* Sends the first message of a link. */
void gs_admission_announce(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);

#endif
