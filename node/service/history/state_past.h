/* States of the past, for GET /state/{type}/{id}?at=TIME, ?atVersion=N, each with &as=REGION if a time is given; and
 * entries of such a state. */
#ifndef GS_NODE_SERVICE_STATE_PAST_H
#define GS_NODE_SERVICE_STATE_PAST_H

#include "node/service/context.h"

/* Does the request ask for the past? */
bool gs_state_past_wanted(const struct gs_request *request);
/* A step that responds with the past state of the aggregate in the path, which has been checked. */
int gs_state_past_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);
/* The same for a page of a collection in it. */
int gs_entries_past_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

#endif
