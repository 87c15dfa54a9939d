/* Replicates a log that no core can be recovered from, because it is truncated and its checkpoint is damaged. Only a
 * snapshot can repair such a store, and a snapshot replaces the log, so the peers must first have all of that log.
 *
 * The evacuator answers each peer's version vector with the batches that the peer lacks. It sends no vector of its own,
 * so two damaged regions never rely on each other. It runs on the loop, and only while there is no core. */
#ifndef GS_NODE_RUNTIME_REPAIR_EVACUATOR_H
#define GS_NODE_RUNTIME_REPAIR_EVACUATOR_H

#include "gossip/transport_uv.h"
#include "node/store/thread/store_thread.h"

struct gs_evacuator;

/* Borrows both. Returns NULL when out of memory. */
struct gs_evacuator *gs_evacuator_new(struct gs_store_thread *store, struct gs_transport *transport);
/* The store's thread must have ended. NULL is allowed. */
void gs_evacuator_free(struct gs_evacuator *evacuator);

/* Borrows the bytes, and ignores all messages but version vectors. */
void gs_evacuator_message(struct gs_evacuator *evacuator, uint64_t link, struct gs_slice bytes);
void gs_evacuator_link_down(struct gs_evacuator *evacuator, uint64_t link);
/* Returns true if a linked peer has stored the whole log, and so has every other one that has sent a vector and does
 * not need a snapshot itself. A peer that reports a fork, or has other batches under the same numbers, does not have
 * the log. */
bool gs_evacuator_is_done(const struct gs_evacuator *evacuator);

#endif
