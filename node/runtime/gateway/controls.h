/* The requests of POST /dev/clock and POST /dev/seed, on their way to the event loop of a development node.
 *
 * With the lock held, a request sets its members and reads the count of `done`. It then calls `wake`. The loop raises
 * `done` when it has carried out all requests, or has given up. */
#ifndef GS_NODE_RUNTIME_GATEWAY_CONTROLS_H
#define GS_NODE_RUNTIME_GATEWAY_CONTROLS_H

#include "node/runtime/gateway/signal.h"

#include <globalstate/error.h>

#define GS_RELOAD_NOTE "; the last reload failed: " /* precedes `reload_error` in the detail of a failed call */

struct gs_controls {
    pthread_mutex_t lock;
    uint64_t target_ms;  /* the wall time to reach, or 0 */
    uint64_t reached_ms; /* the latest target that was reached */
    bool holds;          /* the clock stands still between advances */
    bool has_seed;
    int64_t seed;
    struct gs_problem problem; /* why the loop has last given up */
    struct gs_signal done;
    void (*wake)(void *context);
    void *context;
    bool (*is_reloading)(void *watch); /* set by the thread that loads --schemas; call it with the lock held */
    void *watch;
    char reload_error[GS_PROBLEM_DETAIL_MAX]; /* the first error of the last reload, or "" */
};

#endif
