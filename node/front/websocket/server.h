/* The WebSocket server: `WS /stream`, on a port and a thread of its own.
 *
 * One thread serves all connections with libwebsockets, on its own event loop: the node's loop steps the core, which
 * nothing may hold up, and a thread for each connection, as for HTTP requests, would be 10,000 threads for 10,000
 * players who mostly listen. */
#ifndef GS_NODE_STREAM_SERVER_H
#define GS_NODE_STREAM_SERVER_H

#include "node/service/context.h"

struct gs_stream_server;

enum { GS_STREAM_CLIENTS_DEFAULT = 16384, GS_STREAM_CLIENTS_MAX = 1000000 };

struct gs_stream_config {
    const char *listen;      /* as node/front/http/listen.h has it */
    struct gs_service *http; /* keys, tickets, origins, region; borrowed until gs_stream_server_stop returns */
    uint32_t clients;        /* at once */
};

/* `problem->detail` says in one line what is wrong: GS_EBUSY the port is taken, GS_EINVAL, GS_EIO, GS_ENOMEM. */
int gs_stream_server_start(const struct gs_stream_config *config, struct gs_stream_server **ret_server,
                           struct gs_problem *problem);
uint16_t gs_stream_server_port(const struct gs_stream_server *server);
/* Says goodbye to everybody (1001) and waits for the thread. NULL is allowed. */
void gs_stream_server_stop(struct gs_stream_server *server);

#endif
