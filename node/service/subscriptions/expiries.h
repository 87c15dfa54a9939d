/* Decides which events of an expiry a subscription delivers (node/history/expiry_outcome.h). This header is private to
 * its folder. All functions need a read transaction. */
#ifndef GS_NODE_SUBSCRIPTIONS_EXPIRIES_H
#define GS_NODE_SUBSCRIPTIONS_EXPIRIES_H

#include "node/service/subscriptions/queue.h"

/* True if the cursor's event is a silent deletion that the subscription must examine, although its filter omits it. */
bool gs_queue_examines_deletion(const struct gs_queue *queue, const struct gs_event_cursor *cursor);

/* Removes an event in progress if it is an announcement that is void now. Moves queue->cursor. */
int gs_queue_drop_void(struct gs_queue *queue, struct gs_work_item *item, bool *ret_is_dropped);
/* Call it after gs_queue_meet. It removes that event again if it is void, or is a deletion that the filter excludes. If
 * the event makes a void gs.expired event true again, it adds that one and offers it to `choice`. Moves the cursor. */
int gs_queue_screen(struct gs_queue *queue, struct gs_choice *choice, bool *ret_is_dropped);

#endif
