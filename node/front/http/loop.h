/* An event loop: one thread that serves any number of connections and enforces their time limits. */
#ifndef GS_NODE_FRONT_HTTP_LOOP_H
#define GS_NODE_FRONT_HTTP_LOOP_H

#include "node/front/http/context.h"

enum { GS_HTTP_DRAIN_MS = 2000 /* a slow client delays a stop by at most this long */ };

/* Prepares a zeroed loop that uses `link_count` of the server's links. Returns 0 or GS_EIO; after an error, nothing
 * needs to be closed. */
int gs_http_loop_open(struct gs_http_loop *loop, struct gs_http_server *server, struct gs_http_link *links,
                      uint32_t link_count);
/* Returns when loop->stop has been posted and the last connection is closed. The first loop stops the acceptor, and
 * then posts the message of every other loop. */
void gs_http_loop_run(struct gs_http_loop *loop);
/* Call this after gs_http_loop_run has returned for all loops of the server. */
void gs_http_loop_close(struct gs_http_loop *loop);

#endif
