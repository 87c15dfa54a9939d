/* The state of the HTTP front, which all of its threads share. */
#ifndef GS_NODE_HTTP_CONTEXT_H
#define GS_NODE_HTTP_CONTEXT_H

#include "node/front/http/connections.h"
#include "node/front/http/drain.h"
#include "node/front/http/ipv6_door.h"
#include "node/front/http/watchdog.h"
#include "node/service/service.h"

struct gs_http_server {
    struct gs_service *service; /* borrowed */
    struct mg_context *civetweb;
    uint16_t port;               /* as clients know it */
    uint32_t request_timeout_ms; /* for a body to arrive as a whole */
    uint32_t idle_timeout_ms;    /* between two requests of a connection */
    struct gs_watchdog watchdog;
    struct gs_connections connections;
    struct gs_drain drain;
    struct gs_ipv6_door ipv6_door;
    bool ipv6_only;
};

#endif
