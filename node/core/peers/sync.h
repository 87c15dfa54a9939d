/* Replication between peers: exchanges version vectors, and pulls batches. */
#ifndef GS_NODE_CORE_PEERS_SYNC_H
#define GS_NODE_CORE_PEERS_SYNC_H

#include "gossip/message.h"
#include "node/core/log/group.h"
#include "node/core/peers/peer.h"

struct gs_core;
struct gs_core_event;
struct gs_origin_state;
struct gs_update;

void gs_sync_peer_down(struct gs_core *core, gs_peer id, bool replaced);
int gs_sync_message(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_sync_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_sync_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_sync_deadline(const struct gs_core *core);
/* Adds the outgoing messages in `update` to the peers' traffic statistics. */
void gs_sync_count_sends(struct gs_core *core, const struct gs_update *update);
/* Sends the newly stored events of other members to the peers for which this node is their relay (forward.h). */
int gs_sync_feed(struct gs_core *core, struct gs_update *update);
/* True while the rate limit of a sync job, or a backlog of received batches, forbids pulls and credit. */
bool gs_sync_is_paced(const struct gs_core *core);
/* Requests the missing batches from a peer, unless a response is outstanding. */
int gs_sync_pull(struct gs_core *core, struct gs_peer_state *peer, bool urgent, struct gs_update *update);
/* Sends the stored version vector to a peer; `want` says whether it requests the missing batches. */
int gs_sync_send_vector(struct gs_core *core, struct gs_peer_state *peer, enum gs_vector_want want,
                        struct gs_update *update);
/* True if this node requests no batches of the origin from peers, because the origin is forked, quarantined or being
 * closed. Returns false if `origin` is NULL. */
bool gs_sync_is_spared(const struct gs_core *core, const struct gs_origin_state *origin);
/* Removes all peers, and then frees the replication state. */
void gs_sync_close(struct gs_core *core);

#endif
