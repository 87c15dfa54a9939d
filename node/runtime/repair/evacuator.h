/* Replicates a log that no core can be recovered from, because it is truncated and its checkpoint is damaged. Only a
 * snapshot can repair such a store, and it must include the whole log (graft.h), so the peers must have that first.
 *
 * The evacuator answers each peer's version vector with the batches that the peer lacks. It sends no vector of its own,
 * so two damaged regions never rely on each other. It runs on the loop, and only while there is no core. */
#ifndef GS_NODE_RUNTIME_REPAIR_EVACUATOR_H
#define GS_NODE_RUNTIME_REPAIR_EVACUATOR_H

#include "gossip/transport_uv.h"
#include "node/store/thread/store_thread.h"

struct gs_evacuator;

/* Creates an evacuator, which sends a damaged store's log to the peers. It borrows `store` and `transport`. */
struct gs_evacuator *gs_evacuator_new(struct gs_store_thread *store, struct gs_transport *transport);
/* The store's thread must have ended. NULL is allowed. */
void gs_evacuator_free(struct gs_evacuator *evacuator);

/* Handles a peer's message, and borrows `bytes`. If it is a version vector, the peer is sent the batches that it lacks.
 * Other messages are ignored. */
void gs_evacuator_message(struct gs_evacuator *evacuator, uint64_t link, struct gs_slice bytes);
void gs_evacuator_link_down(struct gs_evacuator *evacuator, uint64_t link);
/* Returns true once the peers have stored this region's whole log. At least one connected peer must have it. So must
 * every connected peer that has sent its version vector, unless that peer needs a snapshot itself. A peer does not
 * count as having the log if it reports a fork, or has different batches under the same sequence numbers. */
bool gs_evacuator_is_done(const struct gs_evacuator *evacuator);

#endif
