/* Serves the ranges of the log that peers request, and sends and dispatches all snapshot messages. */
#ifndef GS_NODE_CORE_SNAPSHOT_RANGES_H
#define GS_NODE_CORE_SNAPSHOT_RANGES_H

#include "gossip/snapshot.h"
#include "node/core/core.h"

struct gs_core;
struct gs_peer_state;

int gs_snapshot_message(struct gs_core *core, struct gs_peer_state *peer, struct gs_slice body,
                        struct gs_update *update);
void gs_snapshot_send(gs_peer peer, const struct gs_snapshot *snapshot, struct gs_update *update);
void gs_ranges_ask(struct gs_core *core, struct gs_peer_state *peer, const struct gs_snapshot *ask,
                   struct gs_update *update);
void gs_ranges_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);

#endif
