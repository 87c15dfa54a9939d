#include "node/front/websocket/arrivals.h"

#include <stdlib.h>
#include <string.h>

enum { BYTES_MAX = 64 * 1024 * 1024 /* enough for all clients of a node to reconnect at once */ };

/* One allocation holds the struct, its headers, and then all texts. */
struct gs_arrival {
    struct gs_upgrade upgrade; /* first, so that its address can be freed */
    STAILQ_ENTRY(gs_arrival) link;
    size_t size;
    struct gs_header headers[];
};

void gs_arrivals_open(struct gs_arrivals *arrivals) {
    *arrivals = (struct gs_arrivals){0};
    pthread_mutex_init(&arrivals->lock, NULL);
    STAILQ_INIT(&arrivals->queue);
}

void gs_arrivals_close(struct gs_arrivals *arrivals) {
    pthread_mutex_destroy(&arrivals->lock);
}

static size_t text_size(const char *text) {
    return text != NULL ? strlen(text) + 1 : 0;
}

static const char *copy_text(const char *text, char **space) {
    const char *copy = text != NULL ? memcpy(*space, text, text_size(text)) : NULL;
    *space += text_size(text);
    return copy;
}

static struct gs_arrival *copy_upgrade(const struct gs_upgrade *upgrade) {
    const struct gs_request_head *head = &upgrade->head;
    size_t size = sizeof(struct gs_arrival) + text_size(upgrade->peer) + text_size(head->method) +
                  text_size(head->path) + text_size(head->query) + upgrade->unread.length;
    for (uint32_t i = 0; i < head->header_count; i++) {
        size += sizeof(struct gs_header) + text_size(head->headers[i].name) + text_size(head->headers[i].value);
    }
    struct gs_arrival *arrival = malloc(size);
    struct gs_upgrade *copy = &arrival->upgrade;
    char *space = (char *)&arrival->headers[head->header_count];
    arrival->size = size;
    *copy = *upgrade;
    copy->peer = copy_text(upgrade->peer, &space);
    copy->head.method = copy_text(head->method, &space);
    copy->head.path = copy_text(head->path, &space);
    copy->head.query = copy_text(head->query, &space);
    copy->head.headers = arrival->headers;
    for (uint32_t i = 0; i < head->header_count; i++) {
        arrival->headers[i].name = copy_text(head->headers[i].name, &space);
        arrival->headers[i].value = copy_text(head->headers[i].value, &space);
    }
    copy->unread.bytes = copy->unread.length > 0 ? memcpy(space, upgrade->unread.bytes, copy->unread.length) : NULL;
    return arrival;
}

int gs_arrivals_add(struct gs_arrivals *arrivals, const struct gs_upgrade *upgrade, struct gs_problem *problem) {
    struct gs_arrival *arrival = copy_upgrade(upgrade);
    pthread_mutex_lock(&arrivals->lock);
    const int error = arrivals->is_stopped ? GS_ESHUTDOWN : arrivals->bytes >= BYTES_MAX ? GS_EOVERLOADED : 0;
    if (error == 0) {
        arrivals->bytes += arrival->size;
        STAILQ_INSERT_TAIL(&arrivals->queue, arrival, link);
    }
    pthread_mutex_unlock(&arrivals->lock);
    if (error != 0) {
        free(arrival);
        (void)gs_problem_set(problem, error, NULL, "%s",
                             error == GS_ESHUTDOWN ? "the node is shutting down"
                                                   : "too many WebSocket handshakes are waiting");
    }
    return error;
}

struct gs_upgrade *gs_arrivals_take(struct gs_arrivals *arrivals) {
    pthread_mutex_lock(&arrivals->lock);
    struct gs_arrival *arrival = STAILQ_FIRST(&arrivals->queue);
    if (arrival != NULL) {
        STAILQ_REMOVE_HEAD(&arrivals->queue, link);
        arrivals->bytes -= arrival->size;
    }
    pthread_mutex_unlock(&arrivals->lock);
    return arrival != NULL ? &arrival->upgrade : NULL;
}

void gs_arrivals_stop(struct gs_arrivals *arrivals) {
    pthread_mutex_lock(&arrivals->lock);
    arrivals->is_stopped = true;
    pthread_mutex_unlock(&arrivals->lock);
}
