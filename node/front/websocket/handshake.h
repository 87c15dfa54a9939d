/* The opening handshake of a WebSocket: checks the protocol, passes the request to the service, and sends rejections.
 *
 * Each function returns 0 to continue, or -1 after it has sent an error response. `shard` is the value of the
 * response header `Shard` (gs_service_shard). */
#ifndef GS_NODE_FRONT_WEBSOCKET_HANDSHAKE_H
#define GS_NODE_FRONT_WEBSOCKET_HANDSHAKE_H

#include "node/front/websocket/connection.h"

#define GS_WEBSOCKET_PROTOCOL "globalstate"
#define GS_WEBSOCKET_PROTOCOL_MSGPACK "globalstate.msgpack"

enum { GS_WEBSOCKET_HEAD_MAX = 16384 /* bytes */ };

/* Rejects a request that asks for no upgrade. */
int gs_handshake_reject_http(struct lws *wsi, const char *shard);
/* Checks the upgrade's protocol, which is `wanted`, its version and its subprotocols. */
int gs_handshake_check_protocol(struct lws *wsi, const char *shard, const char *wanted);
/* Asks the service to admit the client, and sets connection->session. `port` is the local port. */
int gs_handshake_admit(struct gs_websocket *connection, struct gs_sessions *sessions, const char *shard, uint16_t port);
/* Adds the API's headers to the response that accepts the upgrade. On failure it sends nothing. */
int gs_handshake_add_headers(struct lws *wsi, const char *shard, struct lws_process_html_args *head);

#endif
