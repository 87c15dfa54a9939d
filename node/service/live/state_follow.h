/* Serves GET /state/{type}/{id} as server-sent events: first the current state, and then each later state. */
#ifndef GS_NODE_SERVICE_STATE_FOLLOW_H
#define GS_NODE_SERVICE_STATE_FOLLOW_H

#include "node/service/context.h"

/* Streams the aggregate's states as server-sent events until the client disconnects or its token is no longer accepted.
 * The calling handler must return the result at once. The state of a deleted aggregate is `null`. `type` and `id` must
 * live as long as the request. */
int gs_state_follow(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_fault *fault);

#endif
