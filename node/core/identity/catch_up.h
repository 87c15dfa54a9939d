/* After a start, the node is not ready until it has stored what its reachable peers had when they connected.
 *
 * The first version vector of each peer is merged into a target. While core->mode.catching_up is set, the core rejects
 * new writes of clients, and the background tasks that decide on the basis of state write nothing. Replication runs in
 * both directions, so regions that start together never wait for each other. No new message is involved.
 *
 * The node then imports the events that a fork resolution or a salvage took out of its log (forks/fork_import.h). They
 * become new events, so they would overwrite whatever a client had written before them.
 *
 * A node that has set its log aside waits until a peer connects. With config.awaits_peer, so does a node whose store
 * may be outdated (gs_doubt). Every other wait is bounded:
 *   - A member has config.start_wait_ms to connect, and no time once the attempts to dial it have failed.
 *   - A member that was unreachable when the node stopped moments ago (absent.h) has almost no time to connect.
 *   - A member that has connected has config.start_wait_ms to send its vector, even if its link ends, as one of two
 *     crossed dials does. Failed dials and the list of absent members no longer apply to it.
 *   - Events of a quarantined, forked or untrusted origin do not count, nor do the events that depend on them.
 *   - The catch-up is abandoned after config.catch_up_timeout_ms without progress.
 *   - After a long transfer, the target advances to what the peers have by then, but only if that at least halves the
 *     number of missing events. Peers that keep writing therefore at most double the work. */
#ifndef GS_NODE_CORE_IDENTITY_CATCH_UP_H
#define GS_NODE_CORE_IDENTITY_CATCH_UP_H

#include "gossip/vector.h"
#include "node/core/core.h"

/* `restore` leaves this note, and the end of the first catch-up removes it. */
#define GS_NOTE_RESTORED "restored"
#define GS_NOTE_OUTDATED "outdated" /* the node started alone, and has lost events or may be suspended */
#define GS_NOTE_DOUBT "doubt"       /* the gs_doubt of a catch-up that has not ended, as one byte */

/* Why a store may be outdated. The values are stored. */
enum gs_doubt {
    GS_DOUBT_NONE,
    /* The disk is the region's own, but no witness confirms that. The node waits if two other regions have ever run,
     * because those can have continued without it. An operator's confirmation (closing/confirm.h) ends the wait. */
    GS_DOUBT_REBOOTED,
    /* The store is empty, restored, copied or shortened. The node waits if there is another region, and it abandons a
     * transfer only if it has all that one peer has. */
    GS_DOUBT_REPLACED
};

struct gs_peer_state;

/* Begins the catch-up, during which the node rejects client writes and fetches the events that it has missed. If
 * config.catch_up_timeout_ms is 0, there is no catch-up. */
void gs_catch_up_begin(struct gs_core *core);
/* Adds a peer's first version vector to the events that this node must fetch before it is ready. A node that has no
 * events yet restarts a finished catch-up if this is its first peer, or if it is loading a snapshot. */
void gs_catch_up_note_vector(struct gs_core *core, const struct gs_peer_state *peer);
/* Stops the catch-up from waiting for an origin. Call when a batch of that origin was rejected because its key is not
 * trusted. */
int gs_catch_up_note_untrusted(struct gs_core *core, const gs_origin *origin);
/* Updates core->stats.catch_up, and ends the catch-up when it is complete or has stalled. Call in each step of the
 * core. */
void gs_catch_up_step(struct gs_core *core);
/* Returns GS_EBUSY, and sets command->problem, for a client's write while the node is catching up with its peers.
 * Otherwise returns 0. */
int gs_catch_up_admit(const struct gs_core *core, struct gs_command *command);
uint64_t gs_catch_up_deadline(const struct gs_core *core);
void gs_catch_up_close(struct gs_core *core);

/* Raises the doubt about the store. Call before the first gs_catch_up_begin. */
void gs_catch_up_note_doubt(struct gs_core *core, enum gs_doubt doubt);
/* Returns the reason why the catch-up waits for a peer without a time limit, or GS_DOUBT_NONE. */
enum gs_doubt gs_catch_up_needs_peer(const struct gs_core *core);
/* True from the time when the catch-up needs a peer because of GS_DOUBT_REBOOTED until its end. */
bool gs_catch_up_has_waited_after_reboot(const struct gs_core *core);
/* Call at recovery if the store has GS_NOTE_RESTORED. */
void gs_catch_up_note_restored(struct gs_core *core);
/* True in the last phase of the catch-up, in which the node imports the events that a fork resolution or a salvage
 * removed from its log. */
bool gs_catch_up_is_importing(const struct gs_core *core);

#endif
