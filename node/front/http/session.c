#include "node/front/http/session.h"

#include "node/base/clock.h"

#include <stdlib.h>

static void end_await(struct gs_http_server *server, struct gs_http_session *session) {
    if (session->awaits_head) {
        gs_watch_end(&server->watchdog, &session->first_head);
        session->awaits_head = false;
    }
}

struct gs_http_session *gs_http_session_new(struct gs_http_server *server) {
    struct gs_http_session *session = calloc(1, sizeof *session);
    if (session != NULL) {
        session->head_deadline_ms = gs_mono_ms() + server->request_timeout_ms;
    }
    if (session != NULL && gs_connections_add(&server->connections, &session->connection)) {
        gs_watchdog_wake(&server->watchdog);
    }
    return session;
}

void gs_http_session_await(struct gs_http_server *server, struct gs_http_session *session,
                           const struct mg_request_info *info) {
    if (session != NULL) {
        gs_connections_know(&session->connection, info);
        gs_watch_begin(&server->watchdog, &session->first_head, info, server->request_timeout_ms);
        session->awaits_head = true;
    }
}

void gs_http_session_begin(struct gs_http_server *server, struct gs_http_session *session,
                           const struct mg_request_info *info) {
    if (session != NULL) {
        end_await(server, session);
        gs_connections_begin(&session->connection, info);
    }
}

void gs_http_session_end(const struct gs_http_server *server, struct gs_http_session *session) {
    if (session != NULL) {
        gs_connections_end(&session->connection);
        session->head_deadline_ms = gs_mono_ms() + server->idle_timeout_ms;
    }
}

bool gs_http_session_head_is_late(const struct gs_http_session *session) {
    return session != NULL && gs_mono_ms() >= session->head_deadline_ms;
}

void gs_http_session_free(struct gs_http_server *server, struct gs_http_session *session) {
    if (session != NULL) {
        end_await(server, session);
        gs_connections_remove(&server->connections, &session->connection);
        gs_caller_close(&session->caller);
        gs_recycler_close(&session->connection.recycler);
        free(session);
    }
}
