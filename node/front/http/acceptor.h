/* Accepts connections and distributes them among the event loops. It runs on the first loop.
 *
 * At the connection limit, a new connection goes to the loop that has the longest idle connection and replaces it. If
 * no connection is idle, up to GS_HTTP_SURPLUS_MAX more are accepted, so that health checks get a response. */
#ifndef GS_NODE_FRONT_HTTP_ACCEPTOR_H
#define GS_NODE_FRONT_HTTP_ACCEPTOR_H

#include "node/front/listen.h"

#include <uv.h>

struct gs_http_server;

enum { GS_HTTP_SURPLUS_MAX = 64 };

struct gs_http_listener {
    uv_poll_t poll; /* first, so that its callback can find the listener */
    int socket;     /* owned */
    uint16_t port;
};

struct gs_http_acceptor {
    struct gs_http_server *server;        /* NULL while the acceptor is not running */
    struct gs_http_listener listeners[2]; /* for IPv6 and IPv4 */
    uint32_t count;
    uv_timer_t pause;
};

/* Listens on the address `where`, which was parsed from `text`. Replaces a port of 0 in `where` with the actual port.
 * Returns 0, GS_EBUSY or GS_EIO. */
int gs_http_acceptor_listen(struct gs_http_acceptor *acceptor, struct gs_listen *where, const char *text,
                            struct gs_problem *problem);
/* Begins to accept connections on the server's first event loop, whose thread must not be running yet. Returns 0 or
 * GS_EIO. */
int gs_http_acceptor_start(struct gs_http_server *server);
/* Closes the listening sockets, and may be called repeatedly. While the server's first event loop runs, only its thread
 * may call this function. */
void gs_http_acceptor_close(struct gs_http_acceptor *acceptor);
/* Accepts the waiting connections, and then closes the sockets like gs_http_acceptor_close. */
void gs_http_acceptor_stop(struct gs_http_acceptor *acceptor);

#endif
