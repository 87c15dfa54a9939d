/* Verifies the *old* dependencies of a received batch: those that precede the ENDS_KEPT newest batches of their origin,
 * for which the registry has hashes. A sequence number alone may name a batch on another branch of a fork.
 *
 * Old dependencies are common under load, so a cache of fixed size holds applied batches. After a cache miss, the batch
 * waits in the causal queue while the node reads its log. If retention has removed the record, or the record is
 * damaged, nothing can be compared, and the sequence number satisfies the dependency. */
#ifndef GS_NODE_CORE_FORKS_OLD_DEPS_H
#define GS_NODE_CORE_FORKS_OLD_DEPS_H

#include "gossip/batch.h"

struct gs_core;
struct gs_core_event;
struct gs_origin_state;
struct gs_update;

/* The progress of verifying an origin's next batch. */
struct gs_old_deps {
    gs_hash batch;
    uint32_t verified;     /* the number of leading dependencies that need no further check */
    struct gs_head wanted; /* the next dependency, which needs a log read; seq 0: none */
    bool is_refuted;       /* the log has another batch in the place of `wanted` */
};

/* Returns 0 if all old dependencies of `writer`'s batch are satisfied, or GS_EGAP if the batch must wait for a log
 * read. Requires gs_causal_ready. */
int gs_old_deps_verify(struct gs_core *core, struct gs_origin_state *writer, const struct gs_batch_head *head);
/* Requests the next log read. */
void gs_old_deps_step(struct gs_core *core, struct gs_update *update);
/* True if the pending GS_CORE_FORK_READ is this module's. The causal queue must be drained after its result. */
bool gs_old_deps_is_reading(const struct gs_core *core);
void gs_old_deps_read(struct gs_core *core, const struct gs_core_event *event);

#endif
