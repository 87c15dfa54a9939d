#include "node/front/http/link.h"

#include "node/front/http/exchange.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

static void on_ready(uv_poll_t *poll, int status, int events);

static void poll_link(struct gs_http_link *link, int events) {
    if (events != link->polled_events) {
        link->polled_events = events;
        (void)uv_poll_start(&link->poll, events, on_ready);
    }
}

/* An error shows as an event of the socket. */
static void send_request(struct gs_http_link *link) {
    const ssize_t sent = send(link->socket, link->request.bytes + link->request_sent,
                              link->request.length - link->request_sent, MSG_NOSIGNAL);
    link->request_sent += sent > 0 ? (size_t)sent : 0;
    poll_link(link, link->request_sent < link->request.length ? UV_READABLE | UV_WRITABLE : UV_READABLE);
}

/* False if the connection has been resumed instead, because its client has left. */
static bool begin_request(struct gs_http_link *link, struct gs_http_connection *connection) {
    const struct gs_http_exchange *exchange = connection->exchange;
    if (connection->broken) {
        gs_buffer_close(&link->request);
        gs_http_connection_break(connection);
        gs_message_post(&connection->wake_up);
        return false;
    }
    const struct gs_slice body = gs_slice_make(connection->unread.bytes, (size_t)exchange->framing.length);
    gs_http_framing_forward(&exchange->head, body, &link->request);
    gs_http_connection_consume(connection, body.length);
    connection->closes = connection->closes || link->loop->stopping;
    link->connection = connection;
    link->request_sent = 0;
    link->client.port = connection->caller.port;
    link->client.begun_us = exchange->request.begun_us;
    link->client.closes = connection->closes;
    memcpy(link->client.peer, connection->peer, sizeof link->client.peer);
    atomic_store(&link->response_length, 0);
    atomic_fetch_add_explicit(&link->loop->server->forwarded_count, 1, memory_order_relaxed);
    send_request(link);
    sem_post(&link->has_input);
    return true;
}

static void dispatch(struct gs_http_loop *loop) {
    struct gs_http_connection *connection = NULL;
    while ((connection = gs_ring_first(&loop->link_queue)) != NULL &&
           (gs_ring_is_linked(&loop->free_links) || loop->open_link_count == 0)) {
        struct gs_http_link *link = loop->free_links.previous->owner; /* the most recently used one */
        gs_ring_remove(&connection->wait);
        if (link == NULL) {
            gs_message_post(&connection->wake_up);
        } else if (begin_request(link, connection)) {
            gs_ring_remove(&link->free);
        }
    }
}

void gs_http_link_forward(struct gs_http_connection *connection) {
    connection->suspended = true;
    gs_ring_append(&connection->loop->link_queue, &connection->wait);
    dispatch(connection->loop);
}

/* Without a response, the client's connection is closed, because the outcome of its request is unknown. */
static void end_request(struct gs_http_link *link, bool has_response) {
    struct gs_http_connection *connection = link->connection;
    if (has_response) {
        connection->closes = connection->closes || link->client.closes;
        gs_http_connection_send(connection, gs_slice_make(link->response.bytes, link->response.length),
                                (struct gs_slice){0});
    } else {
        gs_http_connection_break(connection);
    }
    gs_http_exchange_end(connection->exchange);
    gs_message_post(&connection->wake_up);
    link->connection = NULL;
    link->response_received = 0;
    gs_buffer_close(&link->request);
    gs_buffer_close(&link->response);
}

static void close_link(struct gs_http_link *link) {
    if (link->connection != NULL) {
        end_request(link, false);
    }
    gs_ring_remove(&link->free);
    link->loop->open_link_count--;
    link->loop = NULL;
    uv_close((uv_handle_t *)&link->poll, NULL);
}

/* False if the link has failed. */
static bool receive_response(struct gs_http_link *link) {
    struct gs_http_loop *loop = link->loop;
    const ssize_t length = recv(link->socket, loop->received, sizeof loop->received, 0);
    if (length <= 0 || link->connection == NULL) {
        return length < 0 && (errno == EAGAIN || errno == EINTR);
    }
    const size_t expected = atomic_load(&link->response_length);
    gs_buffer_append(&link->response, loop->received, (size_t)length);
    link->response_received += (size_t)length;
    if (link->response_received != expected) {
        return link->response_received < expected;
    }
    end_request(link, true);
    gs_ring_append(&loop->free_links, &link->free);
    return true;
}

static void on_ready(uv_poll_t *poll, int status, int events) {
    struct gs_http_link *link = poll->data;
    struct gs_http_loop *loop = link->loop;
    if ((events & UV_WRITABLE) != 0 && link->connection != NULL) {
        send_request(link);
    }
    if (status != 0 || ((events & UV_READABLE) != 0 && !receive_response(link))) {
        close_link(link);
    }
    dispatch(loop);
}

void gs_http_links_start(struct gs_http_loop *loop, struct gs_http_link *links, uint32_t count) {
    loop->links = links;
    loop->link_count = count;
    gs_ring_init(&loop->free_links, NULL);
    gs_ring_init(&loop->link_queue, NULL);
    for (struct gs_http_link *link = links; link < links + count; link++) {
        if (uv_poll_init(&loop->uv, &link->poll, link->socket) == 0) {
            link->loop = loop;
            link->poll.data = link;
            loop->open_link_count++;
            gs_ring_init(&link->free, link);
            gs_ring_append(&loop->free_links, &link->free);
            poll_link(link, UV_READABLE);
        }
    }
}

void gs_http_links_stop(struct gs_http_loop *loop) {
    for (struct gs_http_link *link = loop->links; link < loop->links + loop->link_count; link++) {
        if (link->loop != NULL) {
            close_link(link);
        }
    }
}
