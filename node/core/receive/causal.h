/* Batches that came before what they depend on wait, each in the queue of its origin; what they wait for is asked for.
 */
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
    struct gs_waiting *next; /* by first_seq */
    uint64_t first_seq;
    uint64_t last_seq;
    size_t length;
    struct gs_head blocker; /* a dep that was not applied when last looked, if its seq is not 0 */
    bool is_cold;           /* a state that it changes was not in memory, when … */
    uint32_t arrivals;      /* … so many loads had come (cold.h) */
    uint8_t record[];
};

/* Puts a verified record into its origin's queue; over the cap it is dropped, and pulled again later. */
int gs_causal_put(struct gs_core *core, struct gs_origin_state *origin, const struct gs_batch_head *head,
                  struct gs_slice record);
/* Applies whatever has become applicable. */
int gs_causal_drain(struct gs_core *core);
/* The same, after states were loaded or could not be. */
int gs_causal_look_again(struct gs_core *core);
/* Frees the first batch in the origin's queue, which must not be empty. */
void gs_causal_pop(struct gs_core *core, struct gs_origin_state *origin);
void gs_causal_clear(struct gs_core *core, struct gs_origin_state *origin);
/* The first batch of the origin that waits, if it is the next one. */
bool gs_causal_peek(const struct gs_core *core, const struct gs_origin_state *origin, struct gs_batch_head *ret_head);
bool gs_causal_ready(const struct gs_core *core, const struct gs_batch_head *head);
/* False, and the first dep that is not applied, or is not the one that is applied: its origin has forked. */
bool gs_causal_unblocked(const struct gs_core *core, const struct gs_batch_head *head, struct gs_head *ret_blocker);
/* A batch of the peer's was put into the queue: what it waits for is asked for, now or later. */
int gs_late_wait(struct gs_core *core, struct gs_peer_state *peer, const struct gs_batch_head *head,
                 struct gs_update *update);
int gs_late_tick(struct gs_core *core, struct gs_update *update);
/* When gs_late_tick wants to be called next, by the monotonic clock. */
uint64_t gs_late_deadline(const struct gs_core *core);

#endif
