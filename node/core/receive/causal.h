/* Causal delivery. A batch that arrives before its dependencies waits in its origin's queue while the node requests
 * them. */
#ifndef GS_NODE_CORE_RECEIVE_CAUSAL_H
#define GS_NODE_CORE_RECEIVE_CAUSAL_H

#include "gossip/batch.h"
#include "gossip/vector.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

/* A remote batch that waits for what it depends on. */
struct gs_waiting {
    struct gs_waiting *next; /* the queue is sorted by `first_seq` */
    /* Only in the first batch of a queue: where the last search ended, or NULL. A peer that sends queued batches again
     * sends them in order, so each search continues there. */
    struct gs_waiting *finger;
    uint64_t first_seq;
    uint64_t last_seq;
    size_t length;
    struct gs_head blocker; /* a dependency that was missing at the last attempt to apply the batch; seq 0: none */
    bool is_cold;           /* at the last attempt to apply the batch, it needed a read from the store */
    /* The count of completed state loads (gs_cold.arrivals) at the last attempt to apply the batch. */
    uint32_t arrivals;
    uint64_t backlog_mono_ms; /* until when the batch counts for gs_causal_is_backlogged; 0: it was never delayed */
    uint8_t record[];
};

/* Queues a verified batch until its dependencies are applied. If the queue is full, the origin's later batches are
 * dropped, and if that is not enough, so is this one. Dropped batches are requested again later. */
void gs_causal_put(struct gs_core *core, struct gs_origin_state *origin, const struct gs_batch_head *head,
                   struct gs_slice record);
/* Applies the queued batches whose dependencies are now applied. */
int gs_causal_drain(struct gs_core *core);
/* Applies the queued batches that are now ready. Call when loading evicted aggregates from the store has succeeded or
 * failed. */
int gs_causal_retry(struct gs_core *core);
/* Records that the origin's first batch, if it has one, is next but waits for this node's store or memory. */
void gs_causal_note_delay(const struct gs_core *core, struct gs_origin_state *origin);
/* True if many batches are queued while one has such a delay, so that further ones would overflow the queue. A batch
 * counts only for some seconds, so one that is stuck does not stop the other origins. */
bool gs_causal_is_backlogged(const struct gs_core *core);
/* Makes the next gs_causal_drain retry the origin's first batch, which has waited for a read from the store. */
void gs_causal_wake(struct gs_origin_state *origin);
/* Frees the first batch in the origin's queue, which must not be empty. */
void gs_causal_pop(struct gs_core *core, struct gs_origin_state *origin);
void gs_causal_clear(struct gs_core *core, struct gs_origin_state *origin);
/* Parses the header of the origin's first queued batch. Returns false if the queue is empty, or if earlier events of
 * that origin are still missing. */
bool gs_causal_peek(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_batch_head *ret_head);
bool gs_causal_ready(const struct gs_core *core, const struct gs_batch_head *head);
/* True if all dependencies of the batch are applied. Otherwise `*ret_blocker` is the first one that is missing, or that
 * belongs to another branch of a fork. Old dependencies count as applied until forks/old_deps.h has refuted them. */
bool gs_causal_unblocked(const struct gs_core *core, const struct gs_batch_head *head, struct gs_head *ret_blocker);
/* Requests the missing dependencies of a peer's newly queued batch, now or after a delay. */
int gs_late_wait(struct gs_core *core, struct gs_peer_state *peer, const struct gs_batch_head *head,
                 struct gs_update *update);
int gs_late_tick(struct gs_core *core, struct gs_update *update);
/* Returns the monotonic time at which gs_late_tick must be called next. */
uint64_t gs_late_deadline(const struct gs_core *core);

#endif
