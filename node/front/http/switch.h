/* Recognizes a WebSocket handshake, and passes its connection to the WebSocket front. */
#ifndef GS_NODE_FRONT_HTTP_SWITCH_H
#define GS_NODE_FRONT_HTTP_SWITCH_H

#include "node/front/http/exchange.h"

/* Returns true if the parsed request must be a handshake, because of its path or its listener. */
bool gs_http_expects_switch(const struct gs_http_exchange *exchange);

/* Returns 0 after it has ended the exchange and the HTTP connection. Otherwise the caller responds with `problem`. */
int gs_http_switch_protocols(struct gs_http_exchange *exchange, struct gs_problem *problem);

#endif
