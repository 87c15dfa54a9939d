/* The queue in which upgraded connections wait for the WebSocket thread. Any thread may call these functions. */
#ifndef GS_NODE_FRONT_WEBSOCKET_ARRIVALS_H
#define GS_NODE_FRONT_WEBSOCKET_ARRIVALS_H

#include "node/front/upgrade.h"

#include <pthread.h>
#include <sys/queue.h>

struct gs_arrivals {
    pthread_mutex_t lock;
    STAILQ_HEAD(, gs_arrival) queue;
    size_t bytes;
    bool is_stopped;
};

void gs_arrivals_open(struct gs_arrivals *arrivals);
/* Frees the resources of the queue of new WebSocket connections, which must be empty. */
void gs_arrivals_close(struct gs_arrivals *arrivals);

/* Queues a copy of the upgrade request for the WebSocket thread. Returns 0, or sets `problem` and returns
 * GS_EOVERLOADED or GS_ESHUTDOWN. */
int gs_arrivals_add(struct gs_arrivals *arrivals, const struct gs_upgrade *upgrade, struct gs_problem *problem);
/* Dequeues the oldest WebSocket upgrade request, or returns NULL if there is none. The caller passes it to free(). */
struct gs_upgrade *gs_arrivals_take(struct gs_arrivals *arrivals);
/* Makes all later calls of gs_arrivals_add fail, so that no more WebSocket connections are queued. */
void gs_arrivals_stop(struct gs_arrivals *arrivals);

#endif
