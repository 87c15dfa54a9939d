/* Lets the requests that are in progress send their responses before the server stops. CivetWeb discards everything
 * that a handler writes after mg_stop has been called. The server owns the struct; all its threads may use it. */
#ifndef GS_NODE_FRONT_HTTP_DRAIN_H
#define GS_NODE_FRONT_HTTP_DRAIN_H

#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>

enum { GS_DRAIN_SECONDS = 2 /* a slow client delays a stop by at most this long */ };

struct gs_drain {
    atomic_uint in_progress;
    atomic_bool draining;
    sem_t drained;
};

void gs_drain_open(struct gs_drain *drain);
/* No thread may use it any more. */
void gs_drain_close(struct gs_drain *drain);

/* A request begins. If the result is true, call gs_drain_leave when its response has been sent. Requests that begin
 * during gs_drain_wait are not counted, so a steady load cannot prolong the wait. */
bool gs_drain_enter(struct gs_drain *drain);
void gs_drain_leave(struct gs_drain *drain);

/* Returns when all counted requests have left, or after GS_DRAIN_SECONDS. */
void gs_drain_wait(struct gs_drain *drain);

#endif
