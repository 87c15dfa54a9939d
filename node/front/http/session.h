/* Drives a connection through its phases, one request at a time, so pipelined requests get their responses in order.
 *
 * The next request does not begin until the socket has taken the previous response, and reading stops when
 * GS_HTTP_HEAD_BUFFER bytes are unread. A client that does not read therefore slows only itself. */
#ifndef GS_NODE_HTTP_SESSION_H
#define GS_NODE_HTTP_SESSION_H

#include "node/front/http/connection.h"

/* Passes an accepted socket to a loop, which takes it. `displaces`: the connection limit has been reached, so the loop
 * closes its longest idle connection. Any thread may call this function. */
void gs_http_session_start(struct gs_http_loop *loop, const struct gs_http_listener *listener, int socket,
                           const struct sockaddr_storage *peer, bool displaces);

/* The functions below run on the event loop's thread. They must not be called from within another function that is
 * processing a connection. */

/* Reads, executes and responds to the connection's requests as far as possible without waiting. This may close the
 * connection. */
void gs_http_session_advance(struct gs_http_connection *connection);
/* Handles a connection's timeout: makes one last attempt to write and read, and then stops waiting for the client. */
void gs_http_session_expire(struct gs_http_connection *connection);
/* Aborts the connection and discards its buffered bytes. It closes as soon as the service has finished its current
 * request. */
void gs_http_session_abort(struct gs_http_connection *connection);

/* Closes the connection that has been idle longest. Returns false if no connection is idle. */
bool gs_http_sessions_evict(struct gs_http_loop *loop);

#endif
