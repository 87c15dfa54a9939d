#include "node/front/http/connection.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool is_transient(int error) {
    return error == EAGAIN || error == EINTR;
}

void gs_http_connection_await(struct gs_http_connection *connection, enum gs_http_wait wait) {
    if (!gs_ring_is_linked(&connection->wait)) {
        connection->wait_since_ms = uv_now(&connection->loop->uv);
        gs_ring_append(&connection->loop->waiting[wait], &connection->wait);
    }
}

void gs_http_connection_end_wait(struct gs_http_connection *connection) {
    gs_ring_remove(&connection->wait);
    connection->late = false;
}

static void drop_output(struct gs_http_connection *connection) {
    if (gs_http_connection_has_output(connection)) {
        gs_http_connection_end_wait(connection);
    }
    connection->loop->unsent_bytes -= connection->output.length;
    connection->output_sent = 0;
    gs_unsent_set(&connection->unsent, NULL, 0);
    gs_buffer_close(&connection->output);
}

static void drop_input(struct gs_http_connection *connection) {
    connection->unread = (struct gs_slice){0};
    gs_buffer_close(&connection->input);
}

void gs_http_connection_break(struct gs_http_connection *connection) {
    connection->broken = connection->ended = connection->closes = true;
    drop_input(connection);
    drop_output(connection);
}

static void free_connection(uv_handle_t *poll) {
    free(poll->data);
}

void gs_http_connection_close(struct gs_http_connection *connection) {
    gs_http_connection_break(connection);
    gs_http_connection_end_wait(connection);
    gs_caller_close(&connection->caller);
    connection->phase = GS_HTTP_PHASE_CLOSED;
    atomic_fetch_sub(&connection->loop->connection_count, 1);
    atomic_fetch_sub(&connection->loop->server->connection_count, 1);
    uv_close((uv_handle_t *)&connection->poll, free_connection);
    (void)close(connection->socket);
}

/* Makes the unread bytes in `input`, followed by `more`, the new unread bytes. */
static void extend_input(struct gs_http_connection *connection, struct gs_slice more) {
    struct gs_buffer *input = &connection->input;
    if (connection->unread.length > 0 && connection->unread.bytes != input->bytes) {
        memmove(input->bytes, connection->unread.bytes, connection->unread.length);
    }
    input->length = connection->unread.length;
    gs_buffer_append(input, more.bytes, more.length);
    connection->unread = gs_slice_make(input->bytes, input->length);
}

void gs_http_connection_receive(struct gs_http_connection *connection) {
    uint8_t *bytes = connection->loop->received;
    const size_t space = GS_HTTP_HEAD_BUFFER - connection->unread.length;
    if (space == 0 || connection->ended) {
        return;
    }
    const ssize_t length = recv(connection->socket, bytes, space, 0);
    if (length > 0 && connection->unread.length == 0) {
        drop_input(connection); /* keep_input copies the bytes only for a connection that has no buffer */
        connection->unread = gs_slice_make(bytes, (size_t)length);
    } else if (length > 0) {
        extend_input(connection, gs_slice_make(bytes, (size_t)length));
    } else if (length == 0) {
        connection->ended = true;
    } else if (!is_transient(errno)) {
        gs_http_connection_break(connection);
    }
}

void gs_http_connection_consume(struct gs_http_connection *connection, size_t length) {
    if (length > 0) {
        connection->unread = gs_slice_make(connection->unread.bytes + length, connection->unread.length - length);
    }
}

/* Returns the number of bytes that the socket has taken. */
static size_t transmit(struct gs_http_connection *connection, struct gs_slice first, struct gs_slice second) {
    struct iovec parts[] = {{(void *)first.bytes, first.length}, {(void *)second.bytes, second.length}};
    const ssize_t sent =
        second.length == 0
            ? send(connection->socket, first.bytes, first.length, MSG_NOSIGNAL)
            : sendmsg(connection->socket, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_NOSIGNAL);
    if (sent < 0 && !is_transient(errno)) {
        gs_http_connection_break(connection);
    }
    return sent > 0 ? (size_t)sent : 0;
}

static void keep_output(struct gs_http_connection *connection, struct gs_slice part, size_t sent) {
    if (sent >= part.length || connection->broken) {
        return;
    }
    const size_t before = connection->output.length;
    gs_buffer_append(&connection->output, part.bytes + sent, part.length - sent);
    connection->loop->unsent_bytes += connection->output.length - before;
    gs_http_connection_await(connection, GS_HTTP_WAIT_OUTPUT);
}

void gs_http_connection_send(struct gs_http_connection *connection, struct gs_slice first, struct gs_slice second) {
    first = gs_departure_skip_probes(&connection->departure, first);
    if (connection->broken || first.length + second.length == 0) {
        return;
    }
    const size_t sent = gs_http_connection_has_output(connection) ? 0 : transmit(connection, first, second);
    keep_output(connection, first, sent);
    keep_output(connection, second, sent > first.length ? sent - first.length : 0);
}

void gs_http_connection_flush(struct gs_http_connection *connection) {
    const struct gs_buffer *output = &connection->output;
    if (!gs_http_connection_has_output(connection)) {
        return;
    }
    const size_t sent = transmit(
        connection, gs_slice_make(output->bytes + connection->output_sent, output->length - connection->output_sent),
        (struct gs_slice){0});
    connection->output_sent += sent;
    if (connection->output_sent == output->length) {
        drop_output(connection);
    } else if (sent > 0 && !connection->streaming) {
        gs_http_connection_end_wait(connection);
        gs_http_connection_await(connection, GS_HTTP_WAIT_OUTPUT);
    }
}

static void keep_input(struct gs_http_connection *connection) {
    const struct gs_slice unread = connection->unread;
    if (unread.length == 0) {
        drop_input(connection);
    } else if (connection->input.bytes == NULL) {
        connection->unread.length = 0;
        extend_input(connection, unread);
    }
}

/* A connection that waits for nothing polls for UV_PRIORITIZED, because libuv reports errors only to an active poll. */
void gs_http_connection_settle(struct gs_http_connection *connection, uv_poll_cb ready) {
    int events = connection->broken ? 0 : UV_PRIORITIZED;
    keep_input(connection);
    const bool reads = !connection->ended && connection->unread.length < GS_HTTP_HEAD_BUFFER;
    if (reads || gs_http_connection_has_output(connection)) {
        events = (reads ? UV_READABLE : 0) | (gs_http_connection_has_output(connection) ? UV_WRITABLE : 0);
    }
    if (events != connection->polled_events) {
        connection->polled_events = events;
        (void)uv_poll_start(&connection->poll, events, ready);
    }
}
