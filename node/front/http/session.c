#include "node/front/http/session.h"

#include "node/front/http/exchange.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
    PHASES_PER_ITERATION = 64,    /* then the loop serves its other connections */
    LINGER_MAX = 2 * 1024 * 1024, /* bytes that are discarded so that a client can read its error response */
    EVICTION_TRIES = 64
};

static bool read_head(struct gs_http_connection *connection) {
    const enum gs_http_scan scan = gs_http_head_scan(connection->unread, &connection->scanned);
    int fault_code = scan == GS_HTTP_SCAN_MALFORMED ? GS_EREQUEST : 0;
    if (scan == GS_HTTP_SCAN_INCOMPLETE) {
        const bool stopping = connection->loop->stopping;
        if (!connection->late && !connection->ended && !stopping) {
            gs_http_connection_await(connection,
                                     connection->has_served ? GS_HTTP_WAIT_NEXT_HEAD : GS_HTTP_WAIT_FIRST_HEAD);
            return false;
        }
        if (connection->unread.length == 0 || stopping) {
            gs_http_connection_close(connection);
            return false;
        }
        fault_code = connection->late ? GS_ETIMEOUT : GS_EREQUEST;
        gs_http_connection_consume(connection, connection->unread.length);
    }
    const size_t length = connection->scanned;
    connection->scanned = 0;
    connection->has_served = true;
    gs_http_connection_end_wait(connection);
    gs_http_exchange_begin(connection, length, fault_code);
    return true;
}

/* True when `skipping` bytes have been discarded. Otherwise the connection waits for more, or is closed. */
static bool skip(struct gs_http_connection *connection, enum gs_http_wait wait) {
    const size_t unread = connection->unread.length;
    const size_t length = unread < connection->skipping ? unread : (size_t)connection->skipping;
    gs_http_connection_consume(connection, length);
    connection->skipping -= length;
    if (connection->skipping == 0) {
        gs_http_connection_end_wait(connection);
        return true;
    }
    if (connection->late || connection->ended) {
        gs_http_connection_close(connection);
    } else {
        gs_http_connection_await(connection, wait);
    }
    return false;
}

static bool finish_request(struct gs_http_connection *connection) {
    if (!skip(connection, GS_HTTP_WAIT_BODY)) {
        return false;
    }
    if (!connection->closes) {
        connection->phase = GS_HTTP_PHASE_HEAD;
    } else if (!connection->ended && (connection->lingers || connection->unread.length > 0)) {
        (void)shutdown(connection->socket, SHUT_WR);
        connection->skipping = LINGER_MAX;
        connection->phase = GS_HTTP_PHASE_LINGER;
    } else {
        gs_http_connection_close(connection);
    }
    return true;
}

/* False if the connection has to wait for its client, or is closed. */
static bool perform_phase(struct gs_http_connection *connection) {
    switch (connection->phase) {
    case GS_HTTP_PHASE_HEAD:
        return read_head(connection);
    case GS_HTTP_PHASE_SUBMIT:
        return gs_http_exchange_submit(connection->exchange);
    case GS_HTTP_PHASE_BODY:
        return gs_http_exchange_read_body(connection->exchange);
    case GS_HTTP_PHASE_RESUME:
        return gs_http_exchange_resume(connection->exchange);
    case GS_HTTP_PHASE_DISCARD:
        return finish_request(connection);
    case GS_HTTP_PHASE_LINGER:
        if (skip(connection, GS_HTTP_WAIT_CLOSE)) {
            gs_http_connection_close(connection);
        }
        return false;
    default:
        return false;
    }
}

static void on_ready(uv_poll_t *poll, int status, int events) {
    struct gs_http_connection *connection = poll->data;
    if (status != 0 || (events & UV_PRIORITIZED) != 0) {
        gs_http_connection_break(connection);
    }
    if ((events & UV_WRITABLE) != 0) {
        gs_http_connection_flush(connection);
    }
    if ((events & UV_READABLE) != 0) {
        gs_http_connection_receive(connection);
    }
    gs_http_session_advance(connection);
}

static void advance(struct gs_http_connection *connection) {
    for (int phases = 0; !connection->suspended && !gs_http_connection_has_output(connection); phases++) {
        if (phases == PHASES_PER_ITERATION && connection->phase != GS_HTTP_PHASE_CLOSED) {
            connection->suspended = true;
            gs_message_post(&connection->wake_up);
        } else if (!perform_phase(connection)) {
            break;
        }
    }
    if (connection->suspended && connection->exchange != NULL) {
        gs_http_exchange_supervise(connection->exchange);
    }
    if (connection->phase != GS_HTTP_PHASE_CLOSED) {
        gs_http_connection_settle(connection, on_ready);
    }
}

void gs_http_session_abort(struct gs_http_connection *connection) {
    gs_http_connection_break(connection);
    (void)shutdown(connection->socket, SHUT_RDWR); /* for gs_departure_has_left */
    advance(connection);
}

/* The memory for unsent responses is bounded by giving up on the clients that have not read for the longest time. */
void gs_http_session_advance(struct gs_http_connection *connection) {
    struct gs_http_loop *loop = connection->loop;
    const struct gs_ring *writers = &loop->waiting[GS_HTTP_WAIT_OUTPUT];
    advance(connection);
    while (loop->unsent_bytes > loop->server->unsent_bytes_max && writers->next != writers->previous) {
        gs_http_session_abort(gs_ring_first(writers));
    }
}

void gs_http_session_expire(struct gs_http_connection *connection) {
    connection->late = true;
    gs_http_connection_flush(connection);
    if (connection->late && gs_http_connection_has_output(connection)) {
        gs_http_session_abort(connection);
        return;
    }
    gs_http_connection_receive(connection);
    gs_http_session_advance(connection);
}

static bool has_sent_something(const struct gs_http_connection *connection) {
    int waiting = 0;
    return ioctl(connection->socket, FIONREAD, &waiting) == 0 && waiting > 0;
}

bool gs_http_sessions_evict(struct gs_http_loop *loop) {
    const struct gs_ring *fresh = loop->waiting[GS_HTTP_WAIT_FIRST_HEAD].next;
    const struct gs_ring *used = loop->waiting[GS_HTTP_WAIT_NEXT_HEAD].next;
    for (int i = 0; i < EVICTION_TRIES && (fresh->owner != NULL || used->owner != NULL); i++) {
        struct gs_http_connection *oldest = used->owner;
        struct gs_http_connection *other = fresh->owner;
        if (oldest == NULL || (other != NULL && other->wait_since_ms < oldest->wait_since_ms)) {
            oldest = other;
            fresh = fresh->next;
        } else {
            used = used->next;
        }
        if (!has_sent_something(oldest)) {
            atomic_fetch_add(&loop->server->evicted_count, 1);
            gs_http_connection_close(oldest);
            return true;
        }
    }
    return false;
}

static void on_wake_up(void *context) {
    struct gs_http_connection *connection = context;
    connection->suspended = false;
    gs_http_session_advance(connection);
}

/* Moves the socket to the lowest free descriptor, so that the high ones stay free for the rest of the process. */
static void lower_descriptor(struct gs_http_connection *connection) {
    const int lower = fcntl(connection->socket, F_DUPFD_CLOEXEC, 0);
    if (lower >= 0) {
        (void)close(connection->socket);
        connection->socket = lower;
    }
}

static void displace(struct gs_http_connection *connection) {
    const struct gs_http_server *server = connection->loop->server;
    const bool lacks_descriptors = connection->socket >= server->descriptors_max;
    if (lacks_descriptors || atomic_load(&server->connection_count) > server->connections_max) {
        connection->surplus = !gs_http_sessions_evict(connection->loop);
        if (lacks_descriptors && !connection->surplus) {
            lower_descriptor(connection);
        }
    } else {
        connection->surplus = false;
    }
}

static void reject_socket(struct gs_http_loop *loop, int socket) {
    (void)close(socket);
    atomic_fetch_sub(&loop->connection_count, 1);
    atomic_fetch_sub(&loop->server->connection_count, 1);
}

static void on_arrival(void *context) {
    struct gs_http_connection *connection = context;
    if (connection->surplus) {
        displace(connection);
    }
    if (uv_poll_init(&connection->loop->uv, &connection->poll, connection->socket) != 0) {
        reject_socket(connection->loop, connection->socket);
        free(connection);
        return;
    }
    connection->poll.data = connection;
    connection->wake_up.deliver = on_wake_up;
    gs_http_connection_receive(connection);
    gs_http_session_advance(connection);
}

void gs_http_session_start(struct gs_http_loop *loop, const struct gs_http_listener *listener, int socket,
                           const struct sockaddr_storage *peer, bool displaces) {
    struct gs_http_connection *connection = calloc(1, sizeof *connection);
    atomic_fetch_add(&loop->connection_count, 1);
    atomic_fetch_add(&loop->server->connection_count, 1);
    const void *address = peer->ss_family == AF_INET6 ? (const void *)&((const struct sockaddr_in6 *)peer)->sin6_addr
                                                      : (const void *)&((const struct sockaddr_in *)peer)->sin_addr;
    (void)inet_ntop(peer->ss_family, address, connection->peer, sizeof connection->peer);
    connection->loop = loop;
    connection->socket = socket;
    connection->surplus = displaces;
    connection->caller = (struct gs_caller){.peer = connection->peer, .port = listener->port};
    connection->wake_up = (struct gs_message){.mailbox = &loop->mailbox, .deliver = on_arrival, .context = connection};
    gs_ring_init(&connection->wait, connection);
    gs_message_post(&connection->wake_up);
}
