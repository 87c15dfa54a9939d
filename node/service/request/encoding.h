/* Content negotiation between JSON and MessagePack, for HTTP and WebSocket.
 *
 * Route handlers use only JSON and the internal canonical encoding (globalstate/codec.h). gs_request_parse_body decodes
 * a MessagePack body, and this module converts a finished response. */
#ifndef GS_NODE_SERVICE_ENCODING_H
#define GS_NODE_SERVICE_ENCODING_H

#include "node/service/request/request.h"

/* Returns true if Content-Type names MessagePack. */
bool gs_request_sends_msgpack(const struct gs_request *request);

/* Converts a JSON response or a problem document to MessagePack if the Accept header prefers that. Streams are not
 * converted, nor are responses of routes that need no token, because shared caches may store them. A response also
 * stays JSON if one of its strings cannot be converted. */
void gs_response_encode(struct gs_request *request);

#endif
