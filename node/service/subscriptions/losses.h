/* Keeps a subscription's events from retention, and stops the subscription if some are missing anyway. This header is
 * private to its folder.
 *
 * A *gap* (reach.gap) exists only in memory, which reads on past it. Nothing is stored meanwhile, so each load finds
 * the gap again, and a region that takes over continues before it. */
#ifndef GS_NODE_SUBSCRIPTIONS_LOSSES_H
#define GS_NODE_SUBSCRIPTIONS_LOSSES_H

#include "node/model/retention.h"
#include "node/service/subscriptions/queue.h"

/* Drops the subscription's parked and waiting events that the log no longer has, and adds them to reach.gap. Leased
 * events stay. Also updates `parked_since_ms` and `floor` of the queue, which must have a read transaction. Returns 0,
 * GS_EIO or GS_ECORRUPT. */
int gs_losses_collect(struct gs_queue *queue);
/* Also reads past `floor`, so that one decision covers the gaps between retained events. Those events become waiting.
 */
int gs_losses_collect_all(struct gs_queue *queue);
/* Returns GS_EGONE if a gap has stopped the subscription. */
int gs_losses_refuse(const struct gs_queue *queue, struct gs_problem *problem);
/* Stores a position that has only passed unrelated events, before a region could take those for a gap: when half of
 * `retention_ms` has passed, and after the first event of another region's origin, which may follow a snapshot. Returns
 * the errors of gs_queue_store. */
int gs_losses_store(struct gs_queue *queue, uint64_t retention_ms);
/* Appends a struct gs_truncation_hold for each of the subscription's types, which keeps its parked and unacknowledged
 * events, and all after its stored position. Call it after gs_queue_count, which locates the parked events. */
void gs_losses_add_holds(const struct gs_queue *queue, struct gs_buffer *holds);

/* The shortest retention among the subscription's types, or GS_RETENTION_FOREVER. `retention` may be NULL. */
uint64_t gs_losses_retention_ms(const struct gs_queue_settings *settings, const struct gs_retention *retention);

#endif
