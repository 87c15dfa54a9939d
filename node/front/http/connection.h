/* A client's connection: its socket, the bytes that wait in either direction, and its time limit.
 *
 * A connection belongs to one event loop, and only that loop's thread calls these functions. An idle connection has no
 * buffer: bytes are read into the loop's buffer, and only those that cannot be consumed at once are copied. */
#ifndef GS_NODE_FRONT_HTTP_CONNECTION_H
#define GS_NODE_FRONT_HTTP_CONNECTION_H

#include "node/front/http/context.h"
#include "node/front/http/departure.h"
#include "node/service/access/account.h"

/* What the connection does next, once it is not suspended and has no unsent bytes. */
enum gs_http_phase {
    GS_HTTP_PHASE_HEAD,    /* reads the head of a request */
    GS_HTTP_PHASE_SUBMIT,  /* passes the request to the service or to CivetWeb */
    GS_HTTP_PHASE_BODY,    /* reads the body, for which the service has asked */
    GS_HTTP_PHASE_RESUME,  /* resumes the request in the service */
    GS_HTTP_PHASE_DISCARD, /* skips a body that was not needed, after the response */
    GS_HTTP_PHASE_LINGER,  /* reads until the client closes, so that no reset destroys the last response */
    GS_HTTP_PHASE_CLOSED
};

struct gs_http_connection {
    struct gs_http_loop *loop;
    int socket;
    uv_poll_t poll;
    int polled_events;
    enum gs_http_phase phase;
    struct gs_http_exchange *exchange; /* the request in progress, or NULL */

    struct gs_message wake_up;
    bool suspended; /* the connection is paused until `wake_up` is delivered, and must not be closed before */

    struct gs_ring wait; /* in one of the loop's `waiting` lists, in its `link_queue`, or in no list */
    uint64_t wait_since_ms;
    bool late; /* the time limit of the wait has passed */

    /* The received bytes that are not consumed yet. They are in `input`, or in the event loop's shared buffer until
     * gs_http_connection_settle copies them. */
    struct gs_slice unread;
    struct gs_buffer input;
    size_t scanned;    /* the bytes of `unread` that gs_http_head_scan has examined */
    uint64_t skipping; /* bytes that may still be discarded */
    struct gs_buffer output;
    size_t output_sent;
    struct gs_unsent unsent; /* counts `output` toward a player's limit of unsent bytes */
    bool streaming;          /* the response is a stream, so a partial send does not restart the send timeout */

    bool has_served; /* the connection has served at least one request */
    bool surplus;    /* it was accepted above the connection limit */
    bool ended;      /* the client sends nothing more */
    bool broken;     /* nothing can be sent or received */
    bool closes;     /* the connection closes after the current response */
    bool lingers;    /* the client may still be sending when the connection closes */

    uint64_t liveness_ms; /* when to check next whether the client of a streamed response is dead */
    struct gs_departure departure;
    struct gs_caller caller;
    char peer[INET6_ADDRSTRLEN];
};

/* Closes the socket. The memory is freed later, by the loop. */
void gs_http_connection_close(struct gs_http_connection *connection);
/* Discards the buffered input and output, and marks the connection as broken. The socket stays open. */
void gs_http_connection_break(struct gs_http_connection *connection);

/* Reads once from the socket into `connection->unread`, unless that already holds GS_HTTP_HEAD_BUFFER bytes. */
void gs_http_connection_receive(struct gs_http_connection *connection);
void gs_http_connection_consume(struct gs_http_connection *connection, size_t length);

/* Sends `first` and then `second` with one system call. Bytes that cannot be sent now are buffered in
 * `connection->output`. */
void gs_http_connection_send(struct gs_http_connection *connection, struct gs_slice first, struct gs_slice second);
/* Sends the bytes that are buffered in `output`. */
void gs_http_connection_flush(struct gs_http_connection *connection);

static inline bool gs_http_connection_has_output(const struct gs_http_connection *connection) {
    return connection->output.length > 0;
}

/* Starts the connection's timeout for the given kind of wait, unless a timeout is already running. */
void gs_http_connection_await(struct gs_http_connection *connection, enum gs_http_wait wait);
void gs_http_connection_end_wait(struct gs_http_connection *connection);

/* Must be called before the loop turns to another connection. Moves unread bytes out of the loop's buffer, and has
 * `ready` called when the socket can make progress or fails. */
void gs_http_connection_settle(struct gs_http_connection *connection, uv_poll_cb ready);

#endif
