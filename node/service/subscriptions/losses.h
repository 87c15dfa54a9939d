/* Keeps a subscription's events from retention, and tracks those that it has lost anyway. This header is private
 * to its folder. */
#ifndef GS_NODE_SUBSCRIPTIONS_LOSSES_H
#define GS_NODE_SUBSCRIPTIONS_LOSSES_H

#include "node/model/retention.h"
#include "node/service/subscriptions/queue.h"

/* Drops the subscription's parked and waiting events that retention has removed from the log, and adds them to the
 * count of lost events (reach.gone). Leased events stay. Also updates `parked_since_ms` and `floor` of the queue, which
 * must have a read transaction. Returns 0, GS_EIO, GS_ECORRUPT or GS_ENOMEM. */
int gs_losses_collect(struct gs_queue *queue);
/* Stores the subscription's position if the stored one is no longer in the log, or names events of another shard.
 * Otherwise a restarted node could not determine which removed events matched. Returns the errors of gs_queue_store. */
int gs_losses_store(struct gs_queue *queue);
/* Appends a struct gs_truncation_hold for each of the subscription's types, which keeps its unread, unacknowledged and
 * parked events. Call it after gs_queue_count, which locates the parked events and skips those that do not match. */
void gs_losses_add_holds(const struct gs_queue *queue, struct gs_buffer *holds);

/* The shortest retention among the subscription's types, or GS_RETENTION_FOREVER. `retention` may be NULL. */
uint64_t gs_losses_retention_ms(const struct gs_queue_settings *settings, const struct gs_retention *retention);

#endif
