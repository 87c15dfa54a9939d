/* Finds the point at which two histories of an origin diverge; see fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORK_POINT_H
#define GS_NODE_CORE_FORKS_FORK_POINT_H

#include "gossip/message.h"
#include "node/core/core.h"
#include "node/core/forks/fork.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;

/* Starts reading the local log record that contains event `seq` of `origin`. Returns false if another read is in
 * progress or the event is not stored. */
bool gs_fork_read_begin(struct gs_core *core, enum gs_fork_reader reader, const gs_origin *origin, uint64_t seq,
                        gs_peer peer, struct gs_update *update);
void gs_fork_read_done(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
void gs_fork_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                   struct gs_update *update);
void gs_fork_told(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                  struct gs_update *update);
/* While any origin is forked, reads this node's conflicting batches from the log, and searches for the point at which
 * the two histories diverge. */
int gs_forks_tick(struct gs_core *core, struct gs_update *update);
/* True if the origin is marked as forked, but no member has a second history of it. This requires that every member is
 * connected, accepts no more batches of the origin, and agrees with this node on the events that both have. */
bool gs_fork_has_one_history(const struct gs_core *core, const struct gs_origin_state *origin);
void gs_fork_search_close(struct gs_core *core);

#endif
