/* After a start, the node is not ready until it has stored what its reachable peers had when they connected.
 *
 * The first version vector of each peer is merged into a target. While core->mode.catching_up is set, the core rejects
 * new writes of clients, and the background tasks that decide on the basis of state write nothing. Replication runs in
 * both directions, so regions that start together never wait for each other. No new message is involved.
 *
 * The node then imports the events that a fork resolution or a salvage took out of its log (forks/fork_import.h). They
 * become new events, so they would overwrite whatever a client had written before them.
 *
 * A node that has set its log aside waits until a peer connects. Every other wait is bounded:
 *   - A member has config.start_wait_ms to connect, and no time once the attempts to dial it have failed.
 *   - A member that was unreachable when the node stopped moments ago (absent.h) has almost no time.
 *   - Events of a quarantined, forked or untrusted origin do not count, nor do the events that depend on them.
 *   - The catch-up is abandoned after config.catch_up_timeout_ms without progress.
 *   - After a long transfer, the target advances to what the peers have by then, but only if that at least halves the
 *     number of missing events. Peers that keep writing therefore at most double the work. */
#ifndef GS_NODE_CORE_IDENTITY_CATCH_UP_H
#define GS_NODE_CORE_IDENTITY_CATCH_UP_H

#include "gossip/vector.h"
#include "node/core/core.h"

struct gs_peer_state;

/* Begins the catch-up, unless config.catch_up_timeout_ms is 0. */
void gs_catch_up_begin(struct gs_core *core);
/* The peer's version vector has arrived. A node that is still empty begins again for its first peer, or for a snapshot.
 * 0 or GS_ENOMEM. */
int gs_catch_up_note_vector(struct gs_core *core, const struct gs_peer_state *peer);
/* A batch of the origin was rejected because its key is not trusted. 0 or GS_ENOMEM. */
int gs_catch_up_note_untrusted(struct gs_core *core, const gs_origin *origin);
/* In each step: updates core->stats.catch_up, and ends the catch-up when it is complete. 0 or GS_ENOMEM. */
int gs_catch_up_step(struct gs_core *core);
/* 0 if the write command may run. Otherwise GS_EBUSY, with the reason in the command. */
int gs_catch_up_admit(const struct gs_core *core, struct gs_command *command);
uint64_t gs_catch_up_deadline(const struct gs_core *core);
void gs_catch_up_close(struct gs_core *core);

/* True if the catch-up waits only for the import of discarded events. */
bool gs_catch_up_is_importing(const struct gs_core *core);

#endif
