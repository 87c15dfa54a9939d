#include "message.h"

#include <stdlib.h>

struct gs_message *gs_message_new(enum gs_message_kind kind, int64_t id) {
    struct gs_message *message = calloc(1, sizeof *message);
    if (message != NULL) {
        message->kind = kind;
        message->id = id;
    }
    return message;
}

void gs_message_free(struct gs_message *message) {
    if (message != NULL) {
        gs_transfer_close(&message->transfer);
        gs_client_response_close(&message->response);
        free(message);
    }
}

void gs_messages_push(struct gs_messages *queue, struct gs_message *message) {
    struct gs_messages one = {message, message, sizeof *message + message->response.body.capacity};
    message->next = NULL;
    gs_messages_move(queue, &one);
}

struct gs_message *gs_messages_pop(struct gs_messages *queue) {
    struct gs_message *message = queue->first;
    if (message != NULL) {
        queue->first = message->next;
        queue->bytes -= sizeof *message + message->response.body.capacity;
    }
    return message;
}

struct gs_message *gs_messages_remove(struct gs_messages *queue, int64_t id) {
    struct gs_message *previous = NULL, *message = queue->first;
    while (message != NULL && message->id != id) {
        previous = message;
        message = message->next;
    }
    if (message != NULL) {
        *(previous != NULL ? &previous->next : &queue->first) = message->next;
        queue->last = message == queue->last ? previous : queue->last;
        queue->bytes -= sizeof *message + message->response.body.capacity;
    }
    return message;
}

void gs_messages_move(struct gs_messages *queue, struct gs_messages *from) {
    if (from->first != NULL) {
        *(queue->first != NULL ? &queue->last->next : &queue->first) = from->first;
        queue->last = from->last;
        queue->bytes += from->bytes;
        *from = (struct gs_messages){0};
    }
}

void gs_messages_clear(struct gs_messages *queue) {
    while (queue->first != NULL) {
        gs_message_free(gs_messages_pop(queue));
    }
}
