/* Content negotiation between JSON and MessagePack, for all fronts.
 *
 * Use cases know only canonical values and JSON. A MessagePack body is decoded by gs_request_parse_body, and a finished
 * response is converted here. */
#ifndef GS_NODE_SERVICE_ENCODING_H
#define GS_NODE_SERVICE_ENCODING_H

#include "node/service/request/request.h"

/* Returns true if Content-Type names MessagePack. */
bool gs_request_sends_msgpack(const struct gs_request *request);

/* Converts a JSON response or a problem document if Accept prefers MessagePack. Streams and the routes that need no
 * token, whose responses shared caches may store, stay as they are. Without memory, response.body.failed is set. */
void gs_response_encode(struct gs_request *request);

#endif
