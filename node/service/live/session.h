/* Sessions: the service's interface for fronts that keep a connection open and exchange messages over it.
 *
 * A session is one admitted client with its token, its requests (pipeline/pipeline.h) and its live queries
 * (listener.h); live.md describes the messages. The front frames messages and runs the timers. The service decides
 * who is admitted, for how long, and what each client receives.
 *
 * One thread, the front's, calls every function here. Only gs_sessions_stop and gs_sessions_free block. */
#ifndef GS_NODE_SERVICE_LIVE_SESSION_H
#define GS_NODE_SERVICE_LIVE_SESSION_H

#include "node/service/service.h"

struct gs_session;
struct gs_sessions;

/* The size limits, in bytes, of a client's request messages and of its other messages. Up to GS_SESSION_REQUEST_MAX, a
 * request whose body is too large gets an error response instead of a closed connection. */
enum { GS_SESSION_REQUEST_MAX = 4 * 1024 * 1024, GS_SESSION_MESSAGE_MAX = 65536 };

struct gs_sessions_config {
    uint32_t limit; /* the maximum number of open sessions */
    /* Called when the sessions have work to do. It can run on any thread with locks held, so it must only schedule a
     * call of gs_sessions_work. */
    void (*notify)(void *context);
    void *context;
    /* Called, possibly repeatedly, when the session of `owner` may have a message to send or may accept input again. It
     * must only schedule a call of gs_session_next. */
    void (*wake)(void *owner);
    /* Called when a player opens too many sessions, so that the session of `owner` has to end. It must call
     * gs_session_close on that session. */
    void (*replace)(void *owner);
};

/* Creates the service's only set of sessions, which borrows the service. Returns NULL when a thread cannot be
 * started. */
struct gs_sessions *gs_sessions_new(struct gs_service *service, const struct gs_sessions_config *config);
/* Admits no more sessions, and ends all live queries. From then on, `notify` is called only while gs_sessions_busy is
 * true. The call may be repeated. NULL is allowed. */
void gs_sessions_stop(struct gs_sessions *sessions);
/* Every session must have been closed, and gs_sessions_busy must be false. NULL is allowed. */
void gs_sessions_free(struct gs_sessions *sessions);

uint32_t gs_sessions_count(const struct gs_sessions *sessions);
/* Returns true while a request is in progress, even one of a closed session. */
bool gs_sessions_busy(const struct gs_sessions *sessions);
/* Calls `visit` with the owners of up to `limit` sessions. Successive calls go through all sessions in round-robin
 * order. `visit` must not open or close a session. */
void gs_sessions_visit(struct gs_sessions *sessions, uint32_t limit, void (*visit)(void *owner));

/* Advances requests, and wakes the sessions that have messages. Call it before each wait for I/O. Returns the
 * milliseconds after which it must be called again, or -1 if only the `notify` callback makes that necessary. */
int64_t gs_sessions_work(struct gs_sessions *sessions);

/* Opens a session for a new connection. Checks and audits `handshake` as gs_service_admit does, and frees what that
 * request holds. `caller` must not be admitted yet, and is copied. If `packed` is true, all messages are MessagePack.
 * Returns NULL if the client is rejected, with the reason in handshake->fault. */
struct gs_session *gs_session_open(struct gs_sessions *sessions, const struct gs_caller *caller,
                                   struct gs_request *handshake, struct gs_slice ticket, bool packed, void *owner);
/* True if the client has started a live query, even one that has ended since. */
bool gs_session_has_listened(const struct gs_session *session);
/* Ends the session's live queries when its connection begins to close. Pending responses can still be sent, but
 * gs_session_receive must not be called again. The call may be repeated. */
void gs_session_end(struct gs_session *session);
/* Ends the session's live queries and `take` requests, because the client might not read any more messages. Other
 * requests still run, and gs_session_receive accepts new ones. The call may be repeated. */
void gs_session_leave(struct gs_session *session);
/* Rejects the session's requests that have not started, or are in a cancellable wait (gs_pipeline_reject_waiting). */
void gs_session_reject_waiting(struct gs_session *session);
/* Ends live queries, cancels requests, and discards their responses. */
void gs_session_cancel(struct gs_session *session);
/* Cancels the session's live queries and requests, and frees the session. NULL is allowed. */
void gs_session_close(struct gs_session *session);

/* Returns NULL while the session's token is accepted. Otherwise returns the reason to close the connection: "banned",
 * "token_expired" or "unauthorized". Call it before sending messages, and at least once a second. */
const char *gs_session_check(struct gs_session *session, uint64_t wall_ms);
/* Queues one notice for the client when its token is about to expire. Call it once a second. */
void gs_session_tick(struct gs_session *session, uint64_t wall_ms);

/* Counts received data toward a player's input limit. Call it with the size of each read from the socket, and with 0
 * for each message, ping and pong. */
void gs_session_note_input(struct gs_session *session, size_t bytes);
/* Returns true once for each ping that the front must send to find out whether the client is still connected. */
bool gs_session_take_ping(struct gs_session *session);
/* Handles one message of the client; an invalid message gets an error message. The connection must be closed after
 * GS_ETOOBIG: the message is not a request, and exceeds GS_SESSION_MESSAGE_MAX. */
int gs_session_receive(struct gs_session *session, struct gs_slice message);
/* Returns true if reading from the connection must pause (backpressure). Check again after each `wake` callback, after
 * sending messages, and once a second. */
bool gs_session_is_full(const struct gs_session *session);
/* True if the session is full because its client has sent too many messages. */
bool gs_session_is_throttled(const struct gs_session *session);
/* Returns the size of the queue of responses that the front has not taken yet. */
size_t gs_session_response_bytes(const struct gs_session *session);
/* Returns true if every request has received its response. */
bool gs_session_is_idle(const struct gs_session *session);

/* Returns the largest size of an incoming message, in bytes. The caller closes a connection that exceeds it. */
uint32_t gs_session_message_max(const struct gs_session *session);
/* Records how many outgoing bytes the caller is buffering because the socket has not accepted them yet. */
void gs_session_note_unsent(struct gs_session *session, size_t bytes);

/* Returns 1 and the next message, which is borrowed until the next call of any function here. Returns 0 if there is
 * none until the next `wake`. After an error the front closes the connection, and the client resumes from its cursor.
 */
int gs_session_next(struct gs_session *session, struct gs_slice *ret_message);

#endif
