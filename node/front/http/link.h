/* Forwards requests from an event loop to CivetWeb's workers (workers.h) and returns their responses.
 *
 * A *link* is the loopback connection to one worker, and carries one request at a time. The loop reads the whole
 * response before it sends any of it to the client, so a slow client never delays a worker. A link that fails is not
 * replaced; a loop without links serves all requests itself. Only the loop's thread calls these functions. */
#ifndef GS_NODE_FRONT_HTTP_LINK_H
#define GS_NODE_FRONT_HTTP_LINK_H

#include "node/front/http/connection.h"

/* Gives the event loop `count` links (connections to worker threads) on which to forward requests. The loop borrows
 * them until gs_http_links_stop. */
void gs_http_links_start(struct gs_http_loop *loop, struct gs_http_link *links, uint32_t count);
/* Makes the event loop stop using its connections to the worker threads. Call this only when no request is being
 * forwarded. */
void gs_http_links_stop(struct gs_http_loop *loop);

/* Forwards the connection's request to a CivetWeb worker thread as soon as one is free. The whole body must be in
 * `connection->unread`. The connection is suspended until the request has ended, or until it must be submitted again
 * because it could not be forwarded. */
void gs_http_link_forward(struct gs_http_connection *connection);

#endif
