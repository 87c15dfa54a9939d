/* Decides whether a link's peer runs a version that this node replicates with.
 *
 * A node begins each link with its feature level and the oldest one that it admits, which settles the question.
 * Releases up to 0.7 do not send that message, and 0.7 does not differ from earlier ones on the wire. For them, the
 * peer's latest declaration decides (forms.h), but the one in this node's log may precede an upgrade:
 *
 * - A link that begins with an outdated declaration is rejected. The node reads the peer's new batches without applying
 *   them, and admits the peer if one of them declares the upgrade.
 * - An admitted peer is rejected only when its declaration is outdated and this node has applied all of its events.
 *
 * A rejected link stays open, but is in gs_peers.rejected, so other modules regard the peer as unreachable. It carries
 * only heartbeats and the question of a start (identity/start.h), which spares both sides a new incarnation. */
#ifndef GS_NODE_CORE_PEERS_ADMISSION_H
#define GS_NODE_CORE_PEERS_ADMISSION_H

#include "gossip/message.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

/* What one link has shown of its peer's version. */
struct gs_admission {
    uint32_t level, oldest; /* as the peer has announced them; 0: it has not */
    bool may_be_upgraded;   /* a declaration that this node has not applied may replace an outdated one */
    bool has_stated;        /* the peer has sent the statement of an instance */
    bool is_searching;      /* this node has requested the peer's batches, to look for such a declaration */
};

/* True if the peer must be rejected now. */
bool gs_admission_rejects(const struct gs_core *core, const struct gs_peer_state *peer);
/* The following functions return 0 or GS_ENOMEM. */
/* Sends the first message of a link. */
int gs_admission_announce(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);
/* Takes a rejected peer's message of the kind GS_MESSAGE_VECTOR or GS_MESSAGE_BATCHES. */
int gs_admission_search(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                        struct gs_update *update);

#endif
