/* Applies, queues or quarantines the batches received from peers. */
#ifndef GS_NODE_CORE_RECEIVE_REMOTE_H
#define GS_NODE_CORE_RECEIVE_REMOTE_H

#include "node/core/receive/vouch.h"

struct gs_core;
struct gs_held;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

int gs_remote_record(struct gs_core *core, struct gs_peer_state *peer, const struct gs_arrival *arrival,
                     struct gs_update *update);
/* Applies a verified batch from the causal queue. Returns 0 if it was applied, is a duplicate or was quarantined;
 * GS_EGAP if it waits for states to load; GS_ECHAIN if it cannot be applied; or GS_ENOMEM. */
int gs_remote_apply_waiting(struct gs_core *core, struct gs_origin_state *origin, struct gs_slice bytes);
/* Applies a quarantined batch. Returns 0, GS_ENOMEM, or the reason why it cannot be applied. */
int gs_remote_apply_held(struct gs_core *core, struct gs_origin_state *origin, const struct gs_held *held);

#endif
