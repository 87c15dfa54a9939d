/* A session: what the HTTP front keeps about one connection between requests. It is CivetWeb's user data. */
#ifndef GS_NODE_HTTP_SESSION_H
#define GS_NODE_HTTP_SESSION_H

#include "node/front/http/context.h"
#include "node/front/http/departure.h"

struct gs_http_session {
    struct gs_http_connection connection;
    struct gs_caller caller;
    struct gs_departure departure;
    struct gs_watch first_head;
    bool awaits_head;
    uint64_t head_deadline_ms; /* monotonic: when the time for the next request's head ends */
};

/* Of a connection that begins; NULL when out of memory. */
struct gs_http_session *gs_http_session_new(struct gs_http_server *server);
void gs_http_session_free(struct gs_http_server *server, struct gs_http_session *session);

/* The client came through ipv6_door.h. CivetWeb, which has had a request already, would give the head of the first one
 * as long as an idle connection: it ends when the time of a new one is over. NULL is allowed. */
void gs_http_session_await(struct gs_http_server *server, struct gs_http_session *session,
                           const struct mg_request_info *info);
/* A request of the connection begins, and has been answered. NULL is allowed. */
void gs_http_session_begin(struct gs_http_server *server, struct gs_http_session *session,
                           const struct mg_request_info *info);
void gs_http_session_end(const struct gs_http_server *server, struct gs_http_session *session);
/* True if the time for the head of the next request has ended: the request timeout for the first request of a
 * connection, the idle timeout for later ones. NULL is allowed. */
bool gs_http_session_head_is_late(const struct gs_http_session *session);

#endif
