/* Credit-based flow control, which limits how many parts of a replication response are in flight. */
#ifndef GS_NODE_CORE_PEERS_CREDIT_H
#define GS_NODE_CORE_PEERS_CREDIT_H

#include "node/core/peers/peer.h"

struct gs_core;
struct gs_update;

/* A response with batches is sent in parts, and each part costs one credit. The sender calls gs_credit_begin when a
 * peer requests batches. After each part but the last, it calls gs_credit_spend, which returns true if it may send the
 * next one. When credit arrives, gs_credit_granted returns true if a part was waiting for it. The receiver calls
 * gs_credit_pay to send credit for the parts that it has stored. */
void gs_credit_begin(struct gs_peer_state *peer);
bool gs_credit_spend(struct gs_peer_state *peer);
bool gs_credit_granted(struct gs_peer_state *peer, uint32_t parts);
void gs_credit_pay(struct gs_core *core, struct gs_update *update);
/* Sends peers the flow-control credit that a rate limit has delayed, so that they can send more batches. */
int gs_credit_tick(struct gs_core *core, struct gs_update *update);

#endif
