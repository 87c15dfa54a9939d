/* One WebSocket connection: carries the messages of a live session over its socket, and handles pings and closing.
 *
 * A connection owns its socket and its session, and frees itself when it has closed. Only the server's thread calls
 * these functions. A parameter `owner` is the connection, as its session knows it. */
#ifndef GS_NODE_FRONT_WEBSOCKET_CONNECTION_H
#define GS_NODE_FRONT_WEBSOCKET_CONNECTION_H

#include "node/front/upgrade.h"
#include "node/front/websocket/frames.h"
#include "node/service/live/session.h"

#include <sys/queue.h>
#include <uv.h>

enum { GS_WEBSOCKET_READ_BYTES = 16384 };

/* The state that all connections share. The server owns it. */
struct gs_websockets {
    uv_loop_t loop;
    struct gs_sessions *sessions;
    const char *shard;
    TAILQ_HEAD(, gs_websocket) ready; /* the connections that gs_websockets_serve must visit */
    uint32_t reads;                   /* from sockets, since its last call */
    struct gs_frame_codec codec;
    struct gs_buffer scratch; /* the bytes that are being sent */
    uint8_t received[GS_WEBSOCKET_READ_BYTES];
};

/* Takes ownership of the socket, and responds to the handshake. */
void gs_websocket_open(struct gs_websockets *all, const struct gs_upgrade *upgrade);

/* Serves a limited number of the connections that have pending work: sends their messages, and resumes or closes them.
 * Returns true if the event loop must call it again without waiting for I/O. */
bool gs_websockets_serve(struct gs_websockets *all);

/* Marks the connection `owner` as having pending work, so that gs_websockets_serve processes it. */
void gs_websocket_wake(void *owner);
/* Checks the access token and the timeouts of the connection `owner`, and pings its client if it is idle. Runs once a
 * second. */
void gs_websocket_tick(void *owner);
/* Begins to close the connection `owner` with code 1001 (going away). Pending requests have up to five seconds to get
 * their responses first. */
void gs_websocket_shut_down(void *owner);
/* Does the same if the connection has live queries, which would miss the writes of the other regions. */
void gs_websocket_send_elsewhere(void *owner);
/* Schedules the connection to close without a closing handshake. */
void gs_websocket_abort(void *owner);
/* Immediately closes the connection `owner` and its session, because a newer connection replaces it. Sends close code
 * 4002 first, if that is possible without waiting. */
void gs_websocket_replace(void *owner);

#endif
