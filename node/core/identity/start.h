/* A node that starts with a log asks every other trusted key which of its events they have, before its first write. */
#ifndef GS_NODE_CORE_IDENTITY_START_H
#define GS_NODE_CORE_IDENTITY_START_H

#include "gossip/message.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

/* Begins the check against the peers. */
void gs_start_begin(struct gs_core *core);
/* Waits only for the peers' clocks. Used by a start that begins a new incarnation in any case. */
void gs_start_ask_clocks(struct gs_core *core);
/* Tells a starting peer which of its events this node has. */
int gs_start_answer(struct gs_core *core, struct gs_peer_state *peer, const gs_instance *asker,
                    struct gs_update *update);
int gs_start_holdings(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                      struct gs_update *update);
/* Ends the wait if possible. Call when a peer has responded or time has passed. */
int gs_start_consider(struct gs_core *core, struct gs_update *update);
uint64_t gs_start_deadline(const struct gs_core *core);

/* Removes the time limit of the wait for peers, because a snapshot is being loaded. */
void gs_start_wait_for_snapshot(struct gs_core *core);
/* True if the start waits for nothing but the peers' clocks. */
bool gs_start_awaits_only_clocks(const struct gs_core *core);

#endif
