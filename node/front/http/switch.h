/* Recognizes a WebSocket handshake, and passes its connection to the WebSocket front. */
#ifndef GS_NODE_FRONT_HTTP_SWITCH_H
#define GS_NODE_FRONT_HTTP_SWITCH_H

#include "node/front/http/exchange.h"

/* True if the request must be a WebSocket handshake, because its path is /stream. */
bool gs_http_expects_switch(const struct gs_http_exchange *exchange);

/* Checks a WebSocket handshake, and passes its socket to the WebSocket server. On success, ends the exchange and the
 * HTTP connection, and returns 0. Otherwise returns an error, and the caller responds with `problem`. */
int gs_http_switch_protocols(struct gs_http_exchange *exchange, struct gs_problem *problem);

#endif
