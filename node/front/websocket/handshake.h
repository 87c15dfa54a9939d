/* Performs the opening handshake of a WebSocket (RFC 6455 section 4.2) for a request that the HTTP server has
 * parsed. */
#ifndef GS_NODE_FRONT_WEBSOCKET_HANDSHAKE_H
#define GS_NODE_FRONT_WEBSOCKET_HANDSHAKE_H

#include "node/front/upgrade.h"
#include "node/service/live/session.h"

/* Checks the version, key and subprotocol, asks the service to admit the client, and appends the HTTP response to
 * `out`. Returns the session of `owner`, or NULL if the response is a rejection. `shard` is the value of the response
 * header `Shard`. `ret_packed` receives whether the client chose MessagePack. */
struct gs_session *gs_handshake_respond(struct gs_sessions *sessions, const struct gs_upgrade *upgrade,
                                        const char *shard, void *owner, bool *ret_packed, struct gs_buffer *out);

#endif
