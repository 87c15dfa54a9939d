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

/* The functions below run on the loop's thread, and never within another call for a connection. */

/* Performs all phases that need not wait. This may close the connection. */
void gs_http_session_advance(struct gs_http_connection *connection);
/* Ends the connection's wait for its client, after one last attempt to read and write. */
void gs_http_session_expire(struct gs_http_connection *connection);
/* Gives up on the client: the connection closes as soon as its request has left the service. */
void gs_http_session_abort(struct gs_http_connection *connection);

/* Closes the connection that has been idle longest. Returns false if no connection is idle. */
bool gs_http_sessions_evict(struct gs_http_loop *loop);

#endif
