/* A peer's batch on its way into memory. */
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
/* A batch from the causal queue, whose signature was verified before: 0 when it is applied, was already there, or is
 * held; GS_EGAP when it waits for states to be loaded; GS_ECHAIN when it can not be applied, GS_ENOMEM. */
int gs_remote_apply_waiting(struct gs_core *core, struct gs_origin_state *origin, struct gs_slice bytes);
/* A batch from the quarantine: 0 when it is applied, GS_ENOMEM, else why not. */
int gs_remote_apply_held(struct gs_core *core, struct gs_origin_state *origin, const struct gs_held *held);

#endif
