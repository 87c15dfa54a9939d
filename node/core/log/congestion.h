/* Keeps commits short when writes arrive faster than the store takes them, and predicts how long a write will take.
 *
 * The *window* is the number of bytes that the store has lately committed in a target time. New writes wait in the
 * backlog once the open commit has filled the window. There they can still be rejected, and they delay neither the
 * batches of peers nor the leases that depend on them. Half of the window is reserved for this region's own writes.
 *
 * The store is *congested* while its commits are long because of their size. Only then does the window also apply to
 * writes without a deadline. A congested region pauses its writes regularly while a peer lags, so that it catches up.
 */
#ifndef GS_NODE_CORE_LOG_CONGESTION_H
#define GS_NODE_CORE_LOG_CONGESTION_H

#include <stdbool.h>
#include <stdint.h>

struct gs_command;
struct gs_core;

/* Records that the commit in flight has been stored. Call it before that group is closed. */
void gs_congestion_note_commit(struct gs_core *core);
/* Records how far the working peers lag behind this region's log. Both are 0 unless this region holds a lease, and
 * `least_ms` is also 0 unless fewer writes would help to keep that lease. */
void gs_congestion_set_lags(struct gs_core *core, uint64_t least_ms, uint64_t most_ms);

/* True if the write must wait in the backlog. That is retried after each commit, and after gs_congestion_resumes. */
bool gs_congestion_holds(struct gs_core *core, const struct gs_command *command);
/* True once after a pause has ended, which happens at gs_congestion_deadline. */
bool gs_congestion_resumes(struct gs_core *core);
uint64_t gs_congestion_deadline(const struct gs_core *core);

/* Returns the expected time until a write that is applied now is stored. */
uint64_t gs_congestion_commit_ms(const struct gs_core *core);
/* True if the store has had nothing to do for a moment. Only another write can then show whether it is still slow. */
bool gs_congestion_is_idle(const struct gs_core *core);
/* Returns the expected time that a new write waits in the backlog. It is UINT32_MAX while this region is about to lose
 * its lease, because all other regions lag behind its writes. */
uint64_t gs_congestion_backlog_ms(const struct gs_core *core);
/* True if the store serves almost nobody, because consecutive commits take seconds. The window prevents this in a store
 * that is merely overloaded. */
bool gs_congestion_is_store_slow(const struct gs_core *core);

#endif
