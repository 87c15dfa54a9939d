/* GET /state/{type}/{id} as server-sent events: the state, then each that follows it. */
#ifndef GS_NODE_SERVICE_STATE_FOLLOW_H
#define GS_NODE_SERVICE_STATE_FOLLOW_H

#include "node/service/context.h"

/* Answers until the client goes, or its token ends. An aggregate that is deleted has `null` for its state. */
int gs_state_follow(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_response *response,
                    struct gs_fault *fault);

#endif
