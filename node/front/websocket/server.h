/* The WebSocket server, which serves the connections that the HTTP front has upgraded.
 *
 * One thread serves all connections, because most of them are idle. It has its own event loop, so that no client can
 * delay the node's loop, which runs the core. */
#ifndef GS_NODE_FRONT_WEBSOCKET_SERVER_H
#define GS_NODE_FRONT_WEBSOCKET_SERVER_H

#include "node/front/upgrade.h"
#include "node/service/service.h"

struct gs_stream_server;

/* Starts a server for at most `clients` connections. It borrows the service until it is freed. Returns GS_EIO, or
 * GS_ENOMEM if a thread cannot start, with one line in `problem`. */
int gs_stream_server_start(struct gs_service *service, uint32_t clients, struct gs_stream_server **ret_server,
                           struct gs_problem *problem);
/* Returns the handler through which the HTTP server passes WebSocket upgrades to `server`. It stays valid until
 * `server` is freed. */
struct gs_upgrade_handler gs_stream_server_handler(struct gs_stream_server *server);
/* Rejects further upgrades, sends the responses of requests in progress, closes every connection with code 1001, and
 * waits for the server's thread to exit. Call it after gs_service_stop. NULL is allowed. */
void gs_stream_server_stop(struct gs_stream_server *server);
/* Stops the server if it is still running, and frees it. NULL is allowed. */
void gs_stream_server_free(struct gs_stream_server *server);

#endif
