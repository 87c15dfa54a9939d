/* Sessions: the service's interface for fronts that keep a connection open and exchange messages over it.
 *
 * A session is one admitted client with its token, its requests (pipeline/pipeline.h) and its live queries
 * (listener.h); docs/live.md describes the messages. The front frames messages and runs the timers. The service decides
 * who is admitted, for how long, and what each client receives.
 *
 * One thread, the front's, calls every function here. Only gs_sessions_stop and gs_sessions_free block. */
#ifndef GS_NODE_SERVICE_LIVE_SESSION_H
#define GS_NODE_SERVICE_LIVE_SESSION_H

#include "node/service/service.h"

struct gs_session;
struct gs_sessions;

/* The size limits of a client's messages, in bytes. Up to GS_SESSION_REQUEST_MAX, a request whose body is too large
 * still gets a response. */
enum { GS_SESSION_REQUEST_MAX = 4 * 1024 * 1024, GS_SESSION_MESSAGE_MAX = 65536 };

struct gs_sessions_config {
    uint32_t limit; /* the maximum number of open sessions */
    /* Any thread may call it, with locks held: it must only schedule gs_sessions_work. */
    void (*notify)(void *context);
    void *context;
    /* The session of `owner` may have a message, or may no longer be full. It must only schedule gs_session_next, and
     * may be repeated. */
    void (*wake)(void *owner);
    /* A player's new session replaces that of `owner`. The function must call gs_session_close. */
    void (*replace)(void *owner);
};

/* A service has at most one set of sessions, which borrows it. Returns NULL without memory or a thread. */
struct gs_sessions *gs_sessions_new(struct gs_service *service, const struct gs_sessions_config *config);
/* Admits no more sessions, and ends all live queries. From then on, `notify` is called only while gs_sessions_busy is
 * true. The call may be repeated. NULL is allowed. */
void gs_sessions_stop(struct gs_sessions *sessions);
/* Every session must have been closed, and gs_sessions_busy must be false. NULL is allowed. */
void gs_sessions_free(struct gs_sessions *sessions);

uint32_t gs_sessions_count(const struct gs_sessions *sessions);
/* Returns true while a request is in progress, even one of a closed session. */
bool gs_sessions_busy(const struct gs_sessions *sessions);
/* Calls `visit` with the owners of up to `limit` sessions: those that have waited longest for a visit.
 * `visit` must not open or close a session. */
void gs_sessions_visit(struct gs_sessions *sessions, uint32_t limit, void (*visit)(void *owner));

/* Advances requests, and wakes the sessions that have messages. The front calls it before each wait for events. Returns
 * the milliseconds after which it is due again even without `notify`, or -1. */
int64_t gs_sessions_work(struct gs_sessions *sessions);

/* Admits and audits a handshake, as gs_service_admit does, and closes the request. `caller` has the members that a
 * front sets, and is copied. `packed`: all messages are MessagePack. Returns NULL if the client is rejected:
 * handshake->fault then holds the reason. */
struct gs_session *gs_session_open(struct gs_sessions *sessions, const struct gs_caller *caller,
                                   struct gs_request *handshake, struct gs_slice ticket, bool packed, void *owner);
/* The connection begins to close: live queries end, and only responses remain to be sent. The front passes no further
 * messages. The call may be repeated. */
void gs_session_end(struct gs_session *session);
/* The client may read no further message: live queries and `take` requests end. Other requests still run, and the front
 * may pass more. The call may be repeated. */
void gs_session_leave(struct gs_session *session);
/* Calls gs_pipeline_reject_waiting for the session's requests. */
void gs_session_reject_waiting(struct gs_session *session);
/* Ends live queries, cancels requests, and discards their responses. */
void gs_session_cancel(struct gs_session *session);
/* Cancels and frees. NULL is allowed. */
void gs_session_close(struct gs_session *session);

/* NULL while the token is accepted; otherwise the reason to close the connection: "banned", "token_expired" or
 * "unauthorized". The front calls it before it sends messages, and at least once a second. */
const char *gs_session_check(struct gs_session *session, uint64_t wall_ms);
/* The front calls it once a second. It queues the notice that the token is about to expire. */
void gs_session_tick(struct gs_session *session, uint64_t wall_ms);

/* The front calls it for each read, and with 0 for each message, ping and pong. */
void gs_session_note_input(struct gs_session *session, size_t bytes);
/* Handles one message of the client; an invalid message gets an error message. The connection must be closed after
 * GS_ENOMEM, and after GS_ETOOBIG: the message is not a request, and exceeds GS_SESSION_MESSAGE_MAX. */
int gs_session_receive(struct gs_session *session, struct gs_slice message);
/* True if the front must not read from the connection. It checks again after each `wake`, once it has sent messages,
 * and once a second. */
bool gs_session_is_full(const struct gs_session *session);
/* Returns true if every request has received its response. */
bool gs_session_is_idle(const struct gs_session *session);

/* The size in bytes above which the front closes the connection instead of assembling a message. */
uint32_t gs_session_message_max(const struct gs_session *session);
/* Reports the number of bytes that the front holds because the socket has not taken them. */
void gs_session_note_unsent(struct gs_session *session, size_t bytes);

/* Returns 1 and the next message, which is borrowed until the next call of any function here. Returns 0 if there is
 * none until the next `wake`. After an error the front closes the connection, and the client resumes from its cursor.
 */
int gs_session_next(struct gs_session *session, struct gs_slice *ret_message);

#endif
