/* Tells a region that its key has ended, without the log, and lists the writes that it has lost.
 *
 * The log does not reach a region whose key is revoked, or that lacks events which retention has removed. So a member
 * sends a *dismissal* on every contact with a key that is retired, or that is rotated and closed. Once all origins of
 * the key are closed, the dismissal has their final events.
 *
 * A node accepts a dismissal only over the link of another member that is not suspended, because a suspended region's
 * retirements may be among its lost events. The node then stops writing for good, and records that in
 * a metadata file. It reads its own events beyond the final ones from its log, which stays unchanged. */
#ifndef GS_NODE_CORE_CLOSING_DISMISSAL_H
#define GS_NODE_CORE_CLOSING_DISMISSAL_H

#include "gossip/message.h"
#include "node/core/core.h"

struct gs_peer_state;

/* The metadata file, which has the node's public key followed by an encoded dismissal. */
#define GS_NOTE_DISMISSED "dismissed"
/* In place of a peer: the read of the lost events. */
#define GS_DISMISSAL_READ ((gs_peer)UINT64_MAX - 1)

/* An event of this node's key that no member will apply. */
struct gs_dismissed_event {
    struct gs_slice record; /* borrowed from the core */
    uint32_t index;         /* in the record */
};

/* Appends the dismissal of `key` and returns true, if the key has ended and its version reads that message. */
bool gs_dismissal_write(const struct gs_core *core, const gs_public_key *key, struct gs_buffer *out);
/* The following functions return 0 or an error that is fatal to the core. */
/* Sends the peer its dismissal, if it has one. */
void gs_dismissal_tell(struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);
void gs_dismissal_receive(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                          struct gs_update *update);
/* Takes the contents of GS_NOTE_DISMISSED. Ignores them if they concern another key, and fails if they are malformed.
 */
int gs_dismissal_recover(struct gs_core *core, struct gs_slice bytes);
int gs_dismissal_tick(struct gs_core *core, struct gs_update *update);
int gs_dismissal_log_read(struct gs_core *core, const struct gs_core_event *event);

/* Returns the oldest lost events, at most GS_IMPORT_REFUSED_MAX. They are borrowed until the next step. */
const struct gs_dismissed_event *gs_dismissal_events(const struct gs_core *core, uint32_t *ret_count);
void gs_dismissal_close(struct gs_core *core);

#endif
