/* After a split, a subscription's stored state can name events that another successor delivers
 * (node/model/ownership.h). This header is private to its folder.
 *
 * Both functions begin a read transaction if they need one, and return its errors. They do nothing in a shard that no
 * split created. An event that is no longer in the log is not considered foreign. */
#ifndef GS_NODE_SUBSCRIPTIONS_FOREIGN_H
#define GS_NODE_SUBSCRIPTIONS_FOREIGN_H

#include "node/service/subscriptions/queue.h"

/* Determines whether another successor delivers the event. */
int gs_queue_is_foreign(struct gs_queue *queue, struct gs_event_name name, bool *ret_is_foreign);

/* Removes such events from the waiting, leased and parked events, without counting them as lost. Leases stay, even if
 * they become empty, so that a worker can acknowledge its lease in every successor. */
int gs_queue_drop_foreign(struct gs_queue *queue);

#endif
