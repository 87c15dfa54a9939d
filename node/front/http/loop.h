/* An event loop: one thread that serves any number of connections and enforces their time limits. */
#ifndef GS_NODE_FRONT_HTTP_LOOP_H
#define GS_NODE_FRONT_HTTP_LOOP_H

#include "node/front/http/context.h"

enum { GS_HTTP_DRAIN_MS = 2000 /* a slow client delays a stop by at most this long */ };

/* Initializes a zeroed event loop, which forwards requests to worker threads over the `link_count` connections in
 * `links`. Returns 0 or GS_EIO; after an error, nothing needs to be closed. */
int gs_http_loop_open(struct gs_http_loop *loop, struct gs_http_server *server, struct gs_http_link *links,
                      uint32_t link_count);
/* Runs the event loop until the message loop->stop has been posted and the last connection is closed. When the server's
 * first loop gets this message, it stops accepting connections, and then posts `stop` to every other loop. */
void gs_http_loop_run(struct gs_http_loop *loop);
/* Frees the event loop's resources. Call this after gs_http_loop_run has returned for all loops of the server. */
void gs_http_loop_close(struct gs_http_loop *loop);

#endif
