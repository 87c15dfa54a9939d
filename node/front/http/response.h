/* Sends an HTTP response. The status line, the head and the body leave in one write; CivetWeb's helpers make ten. */
#ifndef GS_NODE_HTTP_RESPONSE_H
#define GS_NODE_HTTP_RESPONSE_H

#include "node/front/http/exchange.h"

enum { GS_HTTP_DISCARD_MAX = 65536 /* bytes of an unwanted body that are read in order to keep the connection */ };

/* Sends the response, unless it was streamed. If the connection is to be closed, the function then reads what the
 * client still sends, for a limited time, so that a reset does not destroy the response. */
void gs_http_response_send(struct gs_http_exchange *exchange);

/* Sends a part of a stream, after the head if it is the first. False if the client has left. */
bool gs_http_response_send_part(struct gs_http_exchange *exchange, struct gs_slice part);

#endif
