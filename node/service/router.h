/* The router: finds the route of a request, and leads the request through the checks that all routes share. */
#ifndef GS_NODE_SERVICE_ROUTER_H
#define GS_NODE_SERVICE_ROUTER_H

#include "node/service/route.h"

/* The first step of every request. */
int gs_router_dispatch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* Adds the header Allow if the request was rejected for its method. */
void gs_router_write_allow(struct gs_request *request);

#endif
