/* The messages between the application's thread and the I/O thread. A queue owns the messages in it. */
#ifndef GS_CLIENTS_C_MESSAGE_H
#define GS_CLIENTS_C_MESSAGE_H

#include "http.h"

/* The limit in bytes for a response, for a WebSocket message, and for the unsent data of one WebSocket. */
enum { GS_MESSAGE_MAX = 64 << 20 };

enum gs_message_kind {
    /* The I/O thread sends the HTTP request in `transfer`, and returns the message with `response` filled in. */
    GS_MESSAGE_HTTP,
    GS_MESSAGE_OPEN,   /* connects to transfer.url and sends transfer.body, a WebSocket handshake */
    GS_MESSAGE_ABORT,  /* ends the transfer or WebSocket with this id, without a reply */
    GS_MESSAGE_TEXT,   /* a WebSocket message in response.body, in either direction; if empty, a ping or pong */
    GS_MESSAGE_OPENED, /* the node accepted the handshake */
    /* The WebSocket closed or failed to open. response.status is the HTTP status of a rejected handshake, a close code,
     * or 0. */
    GS_MESSAGE_CLOSED
};

struct gs_message {
    struct gs_message *next;
    enum gs_message_kind kind;
    int64_t id;     /* positive for a transfer, negative for a WebSocket */
    uint64_t at_ms; /* when the I/O thread delivered the message */
    /* The destination of the HTTP request to send or abort, numbered as shard * region count + region. */
    size_t endpoint;
    bool is_limited;    /* the HTTP request counts against the endpoint's limit */
    uint64_t latest_ms; /* the time at which such a request leaves the queue unsent */
    struct gs_transfer transfer;
    struct gs_client_response response;
    CURL *curl;                     /* Only the I/O thread uses `curl` and `websocket`. */
    struct gs_websocket *websocket; /* NULL until the connection is established */
};

struct gs_messages {
    struct gs_message *first, *last;
    size_t bytes;
};

/* Returns NULL when out of memory. */
struct gs_message *gs_message_new(enum gs_message_kind kind, int64_t id);
void gs_message_free(struct gs_message *message);

void gs_messages_push(struct gs_messages *queue, struct gs_message *message);
/* Returns NULL if the queue is empty. */
struct gs_message *gs_messages_pop(struct gs_messages *queue);
/* Removes the message with this id from the queue and returns it, or returns NULL if there is none. */
struct gs_message *gs_messages_remove(struct gs_messages *queue, int64_t id);
/* Moves all messages to the end of `queue`. */
void gs_messages_move(struct gs_messages *queue, struct gs_messages *from);
void gs_messages_clear(struct gs_messages *queue);

#endif
