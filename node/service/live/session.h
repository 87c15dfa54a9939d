/* Live sessions: the service's interface for fronts that keep a connection open and exchange messages over it.
 *
 * A session is one admitted client with its token and its live queries (docs/live.md). The front frames messages and
 * runs the timers. The service decides who is admitted, for how long, and what each client receives.
 *
 * One thread, the front's, calls every function here. The functions may wait for the core and read the store, so that
 * thread must not be the node's event loop. */
#ifndef GS_NODE_SERVICE_LIVE_SESSION_H
#define GS_NODE_SERVICE_LIVE_SESSION_H

#include "node/service/service.h"

struct gs_session;
struct gs_sessions;

struct gs_sessions_config {
    uint32_t limit; /* of open sessions */
    /* The log has changed. Any thread may call it, with locks held: it must only schedule gs_sessions_turn. */
    void (*changed)(void *context);
    void *context;
    /* The session of `owner` may have a message. It must only schedule gs_session_next, and may be repeated. */
    void (*wake)(void *owner);
};

/* A service has at most one set of sessions, which borrows it. NULL when out of memory. */
struct gs_sessions *gs_sessions_new(struct gs_service *service, const struct gs_sessions_config *config);
/* Admits no more sessions, and no longer calls `changed`. May be repeated. NULL is allowed. */
void gs_sessions_stop(struct gs_sessions *sessions);
/* Every session must have been closed. NULL is allowed. */
void gs_sessions_free(struct gs_sessions *sessions);

uint32_t gs_sessions_count(const struct gs_sessions *sessions);
/* Calls `visit` with the owner of each session. `visit` must not open or close a session. */
void gs_sessions_visit(struct gs_sessions *sessions, void (*visit)(void *owner));

/* Reads new changes and wakes the sessions that they concern. Returns the milliseconds until the next turn is due, or 0
 * if none is due before `changed` is called or gs_sessions_need_turn becomes true. */
uint32_t gs_sessions_turn(struct gs_sessions *sessions);
/* Receiving or sending a message can make this true. */
bool gs_sessions_need_turn(const struct gs_sessions *sessions);
/* Ends the read transaction of the last turn. The front calls it when no turn has followed for a short time. */
void gs_sessions_rest(struct gs_sessions *sessions);

/* Admits and audits a handshake, as gs_service_admit does, and closes the request. `caller` has the members that a
 * front sets, and is copied. NULL if the client is rejected: handshake->fault then holds the reason. */
struct gs_session *gs_session_open(struct gs_sessions *sessions, const struct gs_caller *caller,
                                   struct gs_request *handshake, struct gs_slice ticket, void *owner);
/* NULL is allowed. */
void gs_session_close(struct gs_session *session);

/* NULL while the token is accepted; otherwise the reason to close the connection: "banned", "token_expired" or
 * "unauthorized". The front calls it before it sends messages, and at least once a second. */
const char *gs_session_check(struct gs_session *session, uint64_t wall_ms);
/* The front calls it once a second. It queues the notice that the token is about to expire. */
void gs_session_tick(struct gs_session *session, uint64_t wall_ms);

/* Handles one message of the client; an invalid message gets an error message. GS_ENOMEM: close the connection. */
int gs_session_receive(struct gs_session *session, struct gs_slice message);
/* The size in bytes of the replies that are queued for the client. Changes are never queued. */
size_t gs_session_backlog(const struct gs_session *session);

/* False if gs_session_next would certainly find nothing. */
bool gs_session_has_more(const struct gs_session *session);
/* Writes the next message to the empty buffer `out`, and returns 1. Returns 0 if there is none until the next `wake`.
 * After an error the front closes the connection, and the client resumes from its cursor. */
int gs_session_next(struct gs_session *session, struct gs_buffer *out);

#endif
