/* The startup check. Before its first write, a restarted node asks every other trusted region which of this node's
 * events that region has. This detects a log that has lost events. */
#ifndef GS_NODE_CORE_IDENTITY_START_H
#define GS_NODE_CORE_IDENTITY_START_H

#include "gossip/message.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

/* Begins the startup check, which delays writes until the peers have reported which of this node's events they have. */
void gs_start_begin(struct gs_core *core);
/* Makes startup wait only for the peers' clock readings, without checking the log against the peers. Use it if the node
 * begins a new incarnation in any case. */
void gs_start_ask_clocks(struct gs_core *core);
/* For the first start of a split's successor, before GS_CORE_START. No earlier process has written to this store, so a
 * process with the same key has another copy. Startup then also waits, within its time limit, for one peer's response,
 * and the core halts if that reports such a process. */
void gs_start_yield_to_rival(struct gs_core *core);
/* Tells a starting peer which of its events this node has. */
void gs_start_answer(struct gs_core *core, struct gs_peer_state *peer, const gs_instance *asker,
                     struct gs_update *update);
int gs_start_holdings(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                      struct gs_update *update);
/* Makes the next incarnation later than this one of the node's key, unless that lies in the far future. */
void gs_start_note_incarnation(struct gs_core *core, const gs_incarnation *incarnation);
/* Ends the startup wait for peers once enough of them have responded or the wait has timed out, and then runs the
 * queued writes. Call when a peer has responded or time has passed. */
int gs_start_consider(struct gs_core *core, struct gs_update *update);
uint64_t gs_start_deadline(const struct gs_core *core);

/* Removes the time limit of the startup wait for peers, because a snapshot is being loaded. */
void gs_start_wait_for_snapshot(struct gs_core *core);
/* True if startup is waiting only for the peers' clock readings, and not for a check of this node's log. */
bool gs_start_awaits_only_clocks(const struct gs_core *core);

#endif
