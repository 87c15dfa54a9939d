/* Selects the thread that submits a request to the service, by the `x-lane` of its operation in the OpenAPI document.
 * Both kinds of thread run the same handlers, so the choice affects the cost of a request but not its result. */
#ifndef GS_NODE_FRONT_HTTP_LANE_H
#define GS_NODE_FRONT_HTTP_LANE_H

#include "node/front/http/head.h"

enum gs_http_lane {
    GS_HTTP_LANE_CIVETWEB,  /* a CivetWeb worker, which blocks until the response is complete */
    GS_HTTP_LANE_LOOP,      /* the event loop: frequent requests, and those that can wait long or stream */
    GS_HTTP_LANE_MONITORING /* the event loop, exempt from the limit of concurrent requests: health and metrics */
};

/* Returns which kind of thread serves the request: the event loop or a CivetWeb worker. `head` must have been parsed
 * without an error. */
enum gs_http_lane gs_http_lane_of(const struct gs_http_head *head);

#endif
