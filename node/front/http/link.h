/* Forwards requests from an event loop to CivetWeb's workers (workers.h) and returns their responses.
 *
 * A link carries one request at a time. The loop reads the whole response before it sends any of it to the client, so a
 * slow client never delays a worker. A link that fails is not replaced; a loop without links serves all requests
 * itself. Only the loop's thread calls these functions. */
#ifndef GS_NODE_FRONT_HTTP_LINK_H
#define GS_NODE_FRONT_HTTP_LINK_H

#include "node/front/http/connection.h"

/* Makes the loop use `count` links, which it borrows until gs_http_links_stop. */
void gs_http_links_start(struct gs_http_loop *loop, struct gs_http_link *links, uint32_t count);
/* Call this only when no request is being forwarded. */
void gs_http_links_stop(struct gs_http_loop *loop);

/* Forwards the connection's request, whose whole body is among the unread bytes, as soon as a link is free. The
 * connection is suspended until its exchange has ended, or until it is to submit the request again. */
void gs_http_link_forward(struct gs_http_connection *connection);

#endif
