/* One WebSocket connection: who it is, and for how long it may stay. For this folder. */
#ifndef GS_NODE_STREAM_SESSION_H
#define GS_NODE_STREAM_SESSION_H

#include "node/service/context.h"
#include "node/service/live/hub.h"
#include "node/service/request/fault.h"

#include <libwebsockets.h>

enum {
    GS_STREAM_MESSAGE_MAX = 65536, /* of a client */
    GS_STREAM_PING_MS = 25000,     /* without a word: proxies forget connections that are silent for a minute */
    GS_STREAM_NOTICE_S = 30,       /* before a token ends */
    GS_STREAM_END_S = 5,           /* for a client that does not read to be told why it ends */
    GS_CLOSE_TOKEN = 4001          /* the token, or its subject, is not let in any more: the reason says which */
};

struct gs_session {
    struct lws *wsi;
    struct gs_session *next, **link; /* among those that may write something; link NULL: it is not */
    struct gs_service *http;
    struct gs_hub *hub;
    struct gs_client *client;
    struct gs_slice token; /* owned: keys may change */
    unsigned keys_seen;    /* generations of the keys, and of the bans, that it was let in with … */
    unsigned bans_seen;
    uint64_t banned_until_ms;
    uint64_t quiet_since_ms; /* monotonic */
    bool notified;           /* that its token is about to end */
    bool ping;
    bool deaf;      /* it is not listened to until it has read its answers */
    int close_code; /* 0: it goes on */
    const char *close_reason;
    bool close_sent;
    struct gs_buffer message; /* in pieces */
};

/* Who asks to be let in; 0, and `session` knows its token. Else a fault to answer. `ret_principal` is owned by the
 * caller. */
int gs_session_admit(struct gs_session *session, struct gs_principal *ret_principal, struct gs_fault *fault);
/* Would it still be let in? Else it is ended. Cheap while nothing has changed. */
bool gs_session_check(struct gs_session *session, uint64_t wall_ms);
/* Once a second: the token's end, and signs of life. */
void gs_session_tick(struct gs_session *session, uint64_t wall_ms, uint64_t mono_ms);
/* It is told why, and closed. */
void gs_session_end(struct gs_session *session, int code, const char *reason);
void gs_session_close(struct gs_session *session);

/* What libwebsockets says of it. Non-zero: close the connection. */
int gs_session_receive(struct gs_session *session, const void *bytes, size_t length);
/* `writable`: it is known that the socket takes something. */
int gs_session_write(struct gs_session *session, bool writable, struct gs_buffer *scratch);

#endif
