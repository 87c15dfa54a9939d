/* What a subscription that is behind hears next. For this folder. */
#ifndef GS_NODE_STREAM_CATCH_UP_H
#define GS_NODE_STREAM_CATCH_UP_H

#include "node/service/live/hub.h"

/* Changes mark it from now on, or no longer. */
void gs_hub_watch(struct gs_hub *hub, struct gs_subscription *subscription);
void gs_hub_unwatch(struct gs_subscription *subscription);
/* What the client waits for, from now on. */
void gs_hub_wait(struct gs_hub *hub, struct gs_client *client, enum gs_client_wait waits);

/* It cannot go on from where it is: it is told the reason, and sent the states anew. */
void gs_subscription_reset(struct gs_subscription *subscription, const char *reason);
/* It has heard everything up to the head. */
void gs_subscription_settle(struct gs_subscription *subscription);

/* Each writes the subscription's next message. 1: it has; 0: nothing is left to be said; GS_EBUSY: there is, in a
 * moment. Other errors end the connection. */
int gs_catch_up(struct gs_hub *hub, struct gs_subscription *subscription, struct gs_buffer *out);
int gs_snapshot_page(struct gs_hub *hub, struct gs_subscription *subscription, struct gs_buffer *out);

/* The hub lags behind the log. True once it has read every write that was acknowledged before `now_news`. */
bool gs_snapshot_has_reached_now(const struct gs_hub *hub, struct gs_subscription *subscription);

/* Sets `has_volatile`: is one of the subscription's types volatile now? Waits for the core, and has its errors. */
int gs_snapshot_find_volatile(struct gs_hub *hub, struct gs_subscription *subscription);

#endif
