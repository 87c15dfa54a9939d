/* Batches whose key the trust file does not accept.
 *
 * A revoked key cannot add history, but what the members had accepted of it must reach every region, because their own
 * events depend on it. A peer *vouches* for an origin's events if its vector has them, and lists the origin among those
 * from which it accepts nothing more. This node takes a revoked key's batches from such a peer, and from no other. A
 * peer that still accepts the key therefore cannot pass its new events on.
 *
 * The other batches are rejected and requested again, because trust files may differ for a while. */
#ifndef GS_NODE_CORE_RECEIVE_UNTRUSTED_H
#define GS_NODE_CORE_RECEIVE_UNTRUSTED_H

#include "gossip/batch.h"
#include "gossip/trust.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;

enum { GS_REJECTIONS_MAX = 8 };

/* An origin whose batches were rejected. */
struct gs_untrusted_origin {
    gs_origin origin;
    gs_incarnation incarnation;
    uint64_t seq;                      /* the last event that a peer has offered; 0: the entry is unused */
    char peer[GS_REGION_NAME_MAX + 1]; /* that peer */
    bool is_since_start;               /* the rejection has kept this node from catching up after its start */
};

/* True if `peer` vouches for the batch. */
bool gs_untrusted_is_vouched(const struct gs_core *core, const struct gs_peer_state *peer,
                             const struct gs_batch_head *head);
/* True if the origin's key is revoked, and `peer` lacks events of it for which this node must vouch. */
bool gs_untrusted_is_owed(const struct gs_core *core, const struct gs_peer_state *peer,
                          const struct gs_origin_state *origin);
/* True if that holds for any origin. */
bool gs_untrusted_is_any_owed(const struct gs_core *core, const struct gs_peer_state *peer);
/* Counts and records that a batch from `peer` was rejected with GS_EUNTRUSTED. */
void gs_untrusted_note(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_batch_head *head);
/* Returns rejection number `index`, below GS_REJECTIONS_MAX, if this node still lacks its events, and otherwise NULL.
 */
const struct gs_untrusted_origin *gs_untrusted_rejection(const struct gs_core *core, uint32_t index);

#endif
