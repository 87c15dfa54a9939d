/* One WebSocket connection: carries the messages of a live session in frames, and handles pings and closing.
 *
 * The server owns each connection, and the connection owns its session. Only the server's thread uses them. */
#ifndef GS_NODE_FRONT_WEBSOCKET_CONNECTION_H
#define GS_NODE_FRONT_WEBSOCKET_CONNECTION_H

#include "node/service/live/session.h"

#include <libwebsockets.h>

enum { GS_WEBSOCKET_WRITE_BYTES = 32768 /* a write ends with the message that exceeds this */ };

struct gs_websocket {
    struct lws *wsi;
    struct gs_session *session;
    struct gs_websocket *next, **link; /* in the server's queue of connections to write to; link is NULL outside it */
    uint64_t quiet_since_ms;           /* monotonic */
    uint64_t closing_since_ms;         /* monotonic; valid if there is a close code */
    bool packed;                       /* messages are binary MessagePack */
    bool ping;                         /* a ping is due */
    bool paused;                       /* nothing is read from the client while its session is full */
    int close_code;                    /* 0 while the connection is open */
    const char *close_reason;
    bool close_sent;
    struct gs_buffer message; /* the fragments received so far */
};

void gs_websocket_free(struct gs_websocket *connection);

/* Once a second: checks the token, and pings an idle client. */
void gs_websocket_tick(struct gs_websocket *connection);
/* Begins to close, unless that has begun. Requests in progress get their responses before the close frame, for up to
 * five seconds. `reason` is a static string. */
void gs_websocket_end(struct gs_websocket *connection, int code, const char *reason);

/* Takes a part of a message. Non-zero: close the connection. */
int gs_websocket_receive(struct gs_websocket *connection, const void *bytes, size_t length);

enum gs_websocket_written {
    GS_WEBSOCKET_FAILED = -1, /* close the connection */
    GS_WEBSOCKET_IDLE,        /* the session or libwebsockets signals when there is more to do */
    GS_WEBSOCKET_MORE         /* call again after the other connections */
};

/* Sends the next messages with one system call, and resumes reading if possible. `scratch` is overwritten. */
enum gs_websocket_written gs_websocket_write(struct gs_websocket *connection, struct gs_buffer *scratch);

#endif
