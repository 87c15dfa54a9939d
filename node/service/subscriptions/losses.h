/* What retention takes from a subscription, and how near it is to that. For this folder. */
#ifndef GS_NODE_SUBSCRIPTIONS_LOSSES_H
#define GS_NODE_SUBSCRIPTIONS_LOSSES_H

#include "node/model/retention.h"
#include "node/service/subscriptions/queue.h"

/* Drops the parked and the waiting events that the log no longer has, and counts them in `gone`. Events that a worker
 * has stay. Sets `parked_since_ms` and `floor` of the queue, which must be looking at the log. GS_EIO, GS_ECORRUPT,
 * GS_ENOMEM. */
int gs_losses_collect(struct gs_queue *queue);
/* Stores the subscription's place if the stored one is no longer in the log: after a restart nobody could tell which of
 * the events since then were for it. Errors as gs_queue_store. */
int gs_losses_store(struct gs_queue *queue);
/* The shortest retention among the subscription's types, or GS_RETENTION_FOREVER. `retention` may be NULL. */
uint64_t gs_losses_retention_ms(const struct gs_queue_settings *settings, const struct gs_retention *retention);

#endif
