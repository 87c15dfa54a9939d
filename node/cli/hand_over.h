/* The part of a hand-over that precedes the ordinary shutdown of `globalstate serve`: the active process names a
 * successor, serves for the grace period while the proxy moves its traffic, and lets the last requests finish. */
#ifndef GS_NODE_CLI_HAND_OVER_H
#define GS_NODE_CLI_HAND_OVER_H

#include "node/runtime/lease/lease.h"
#include "node/runtime/loop/node.h"
#include "node/service/service.h"

#include <uv.h>

/* The state of a hand-over from the active process to a standby. The caller sets the first six members, and zeroes the
 * rest. Pointers are borrowed. */
struct gs_hand_over {
    struct gs_lease *lease;
    struct gs_node *node;
    struct gs_service *service;
    uint64_t grace_ms;
    void (*finished)(void *context); /* runs on the event loop when the hand-over ends; must call gs_hand_over_close */
    void *context;

    uv_timer_t timer;
    uint64_t begun_ms; /* when the hand-over began (monotonic), or 0 if none is in progress */
};

/* Starts handing the region over to a standby. `hand_over->finished` is called after the grace period, or as soon as it
 * is clear that there is no standby. */
void gs_hand_over_begin(struct gs_hand_over *hand_over, uv_loop_t *loop);
/* Ends a hand-over that is in progress, without calling `finished`. The struct must outlive the loop's next
 * iteration. */
void gs_hand_over_close(struct gs_hand_over *hand_over);

#endif
