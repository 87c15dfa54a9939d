/* Builds the next message of a live query that is behind the log. This header is private to its folder. */
#ifndef GS_NODE_STREAM_CATCH_UP_H
#define GS_NODE_STREAM_CATCH_UP_H

#include "node/service/live/hub.h"

/* These start and stop matching new changes against the live query. While it is watched, a matching change marks the
 * query as having unsent changes. */
void gs_hub_watch(struct gs_hub *hub, struct gs_live_query *query);
void gs_hub_unwatch(struct gs_live_query *query);
/* Records what the client is waiting for. */
void gs_hub_wait(struct gs_hub *hub, struct gs_client *client, enum gs_client_wait waits);

/* Resets a live query that cannot continue from its position. The client receives the reason and then current
 * states. */
void gs_live_query_reset(struct gs_live_query *query, const char *reason);
/* Records that the live query has been sent every change in the part of the log that the hub has read. */
void gs_live_query_settle(struct gs_live_query *query);

/* Each function writes the live query's next message to `out`: gs_catch_up a change, and gs_snapshot_page a page of
 * current states. They return 1 if they wrote one, 0 if nothing is left to send, or GS_EBUSY if the caller must retry
 * shortly. Other errors end the connection. */
int gs_catch_up(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out);
int gs_snapshot_page(struct gs_hub *hub, struct gs_live_query *query, struct gs_buffer *out);

/* Returns true once the hub, which reads the log with a delay, has read every write that was acknowledged when
 * query->now_news was set. */
bool gs_snapshot_has_reached_now(const struct gs_hub *hub, struct gs_live_query *query);

/* Sets `has_volatile` to whether one of the live query's types is volatile now. Waits for the core, and returns its
 * errors. */
int gs_snapshot_find_volatile(struct gs_hub *hub, struct gs_live_query *query);

#endif
