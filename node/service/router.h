/* Finds the route of a request, and leads the request through everything that routes have in common. */
#ifndef GS_NODE_HTTP_ROUTER_H
#define GS_NODE_HTTP_ROUTER_H

#include "node/service/route.h"

/* Answers one request from its head to its last byte. Returns the status. */
int gs_http_route_request(struct gs_http_context *context, struct mg_connection *connection);

#endif
