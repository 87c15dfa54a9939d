/* Keeps `subscribe` and `unsubscribe` messages in order with the requests of their connection.
 *
 * A `subscribe` follows the earlier requests that name an aggregate that it selects. Both messages follow the earlier
 * messages for the same live query. Only the front's thread uses this module. */
#ifndef GS_NODE_SERVICE_LIVE_QUERY_ORDER_H
#define GS_NODE_SERVICE_LIVE_QUERY_ORDER_H

#include "node/service/pipeline/pipeline.h"

/* Defers a client's unvalidated `subscribe` or `unsubscribe` message until the earlier requests and messages that it
 * depends on have finished. `handler` then receives it (gs_pipeline_defer). */
void gs_query_order_defer(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice message,
                          bool packed, struct gs_message_handler handler);

#endif
