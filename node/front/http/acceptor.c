#define _GNU_SOURCE /* accept4 */
#include "node/front/http/acceptor.h"

#include "node/base/assertion.h"
#include "node/front/http/session.h"
#include "node/front/liveness.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

enum { BACKLOG = 16384 /* the kernel reduces it to net.core.somaxconn */, ACCEPTS_PER_TURN = 256, PAUSE_MS = 5 };

static struct gs_http_loop *least_loaded_loop(const struct gs_http_server *server) {
    struct gs_http_loop *best = server->loops;
    for (struct gs_http_loop *loop = best + 1; loop < server->loops + server->loop_count; loop++) {
        best = atomic_load(&loop->connection_count) < atomic_load(&best->connection_count) ? loop : best;
    }
    return best;
}

static struct gs_http_loop *longest_idle_loop(const struct gs_http_server *server) {
    struct gs_http_loop *best = server->loops;
    for (struct gs_http_loop *loop = best + 1; loop < server->loops + server->loop_count; loop++) {
        best = atomic_load(&loop->idle_since_ms) < atomic_load(&best->idle_since_ms) ? loop : best;
    }
    return best;
}

/* False if connections may be waiting that cannot be accepted now. */
static bool accept_some(struct gs_http_server *server, const struct gs_http_listener *listener, int most) {
    for (int i = 0; i < most; i++) {
        const uint32_t count = atomic_load(&server->connection_count);
        if (count >= server->connections_max + GS_HTTP_SURPLUS_MAX) {
            return false;
        }
        struct sockaddr_storage peer = {0};
        socklen_t size = sizeof peer;
        const int socket = accept4(listener->socket, (struct sockaddr *)&peer, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (socket < 0 && (errno == EMFILE || errno == ENFILE)) {
            (void)gs_http_sessions_evict(server->loops);
            return false;
        }
        if (socket < 0) {
            return errno == EAGAIN || errno == EINTR || errno == ECONNABORTED;
        }
        const bool displaces = count >= server->connections_max || socket >= server->descriptors_max;
        gs_http_session_start(displaces ? longest_idle_loop(server) : least_loaded_loop(server), listener, socket,
                              &peer, displaces);
    }
    return true;
}

static void poll_listeners(uv_timer_t *pause);

static void on_connection(uv_poll_t *poll, int status, int events) {
    struct gs_http_acceptor *acceptor = poll->data;
    if (status != 0 || events == 0 ||
        !accept_some(acceptor->server, (struct gs_http_listener *)poll, ACCEPTS_PER_TURN)) {
        (void)uv_poll_stop(poll);
        (void)uv_timer_start(&acceptor->pause, poll_listeners, PAUSE_MS, 0);
    }
}

static void poll_listeners(uv_timer_t *pause) {
    struct gs_http_acceptor *acceptor = pause->data;
    for (uint32_t i = 0; i < acceptor->count; i++) {
        (void)uv_poll_start(&acceptor->listeners[i].poll, UV_READABLE, on_connection);
    }
}

/* Returns 0 or errno. Accepted sockets inherit the options. */
static int begin_listening(int socket) {
    const int on = 1;
    return setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 && gs_liveness_enable(socket) &&
                   listen(socket, BACKLOG) == 0
               ? 0
               : errno;
}

int gs_http_acceptor_listen(struct gs_http_acceptor *acceptor, struct gs_listen *where, const char *text,
                            struct gs_problem *problem) {
    GS_ASSERT(acceptor->count == 0);
    struct gs_listen_sockets sockets = {-1, -1};
    int error = gs_listen_open(where, text, &sockets, problem);
    if (error != 0) {
        return error;
    }
    if (where->ipv4_hidden) {
        (void)close(sockets.ipv4);
        sockets.ipv4 = -1;
    }
    const int both[] = {sockets.ipv6, sockets.ipv4};
    int reason = 0;
    for (size_t i = 0; i < 2 && reason == 0; i++) {
        if (both[i] >= 0) {
            reason = begin_listening(both[i]);
            acceptor->listeners[acceptor->count++] =
                (struct gs_http_listener){.socket = both[i], .port = gs_listen_port(where)};
        }
    }
    if (reason != 0) {
        acceptor->count = 0;
        gs_listen_close(&sockets);
    }
    if (reason == EADDRINUSE) {
        return gs_problem_set(problem, GS_EBUSY, NULL, "port %u is in use: another program is listening on %s",
                              (unsigned)gs_listen_port(where), text);
    }
    return reason != 0 ? gs_problem_set(problem, GS_EIO, NULL, "cannot listen on %s: %s", text, strerror(reason)) : 0;
}

int gs_http_acceptor_start(struct gs_http_server *server) {
    struct gs_http_acceptor *acceptor = &server->acceptor;
    for (uint32_t i = 0; i < acceptor->count; i++) {
        if (uv_poll_init(&server->loops->uv, &acceptor->listeners[i].poll, acceptor->listeners[i].socket) != 0) {
            while (i > 0) {
                uv_close((uv_handle_t *)&acceptor->listeners[--i].poll, NULL);
            }
            return GS_EIO;
        }
        acceptor->listeners[i].poll.data = acceptor;
    }
    acceptor->server = server;
    (void)uv_timer_init(&server->loops->uv, &acceptor->pause);
    acceptor->pause.data = acceptor;
    poll_listeners(&acceptor->pause);
    return 0;
}

void gs_http_acceptor_close(struct gs_http_acceptor *acceptor) {
    for (uint32_t i = 0; i < acceptor->count; i++) {
        if (acceptor->server != NULL) {
            uv_close((uv_handle_t *)&acceptor->listeners[i].poll, NULL);
        }
        (void)close(acceptor->listeners[i].socket);
    }
    if (acceptor->server != NULL) {
        uv_close((uv_handle_t *)&acceptor->pause, NULL);
    }
    acceptor->server = NULL;
    acceptor->count = 0;
}

void gs_http_acceptor_stop(struct gs_http_acceptor *acceptor) {
    for (uint32_t i = 0; i < acceptor->count; i++) {
        (void)accept_some(acceptor->server, &acceptor->listeners[i], BACKLOG);
    }
    gs_http_acceptor_close(acceptor);
}
