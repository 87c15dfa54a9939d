/* The WebSocket server, which serves `/stream` on its own port and thread.
 *
 * One thread serves all connections with libwebsockets, because most of them are idle. It has its own event loop, so
 * that no client can delay the node's loop, which runs the core. */
#ifndef GS_NODE_FRONT_WEBSOCKET_SERVER_H
#define GS_NODE_FRONT_WEBSOCKET_SERVER_H

#include "node/service/service.h"

struct gs_stream_server;

enum { GS_STREAM_CLIENTS_DEFAULT = 16384, GS_STREAM_CLIENTS_MAX = 1000000 };

struct gs_stream_config {
    const char *listen;         /* an address as gs_listen_parse accepts it */
    struct gs_service *service; /* borrowed until gs_stream_server_stop returns */
    uint32_t clients;           /* the maximum number of connections */
};

/* GS_EBUSY if the port is in use, GS_EINVAL, GS_EIO or GS_ENOMEM, with one line in `problem`. */
int gs_stream_server_start(const struct gs_stream_config *config, struct gs_stream_server **ret_server,
                           struct gs_problem *problem);
uint16_t gs_stream_server_port(const struct gs_stream_server *server);
/* Follows gs_service_stop. Sends the responses of requests in progress, closes every connection with code 1001, waits
 * for the thread, and frees the server. NULL is allowed. */
void gs_stream_server_stop(struct gs_stream_server *server);

#endif
