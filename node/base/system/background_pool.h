/* Runs the steps of background jobs (background.h) on libuv's thread pool, and stops these jobs together.
 *
 * Only `step` runs on the pool, and it must not use the job, except to read `is_stopping`. A step that is requested
 * without a delay begins within that call. `ended` is never called from within a call, and may free the job. */
#ifndef GS_NODE_BASE_SYSTEM_BACKGROUND_POOL_H
#define GS_NODE_BASE_SYSTEM_BACKGROUND_POOL_H

#include "node/base/system/background.h"
#include "node/base/system/wake.h"

#include <stdatomic.h>
#include <sys/queue.h>
#include <uv.h>

struct gs_pooled_job {
    struct gs_background job;
    struct gs_background lowered; /* runs the steps if the job has a low priority */
    struct gs_wake stepped;       /* reports the end of such a step; open if `lowered` has a kind */
    atomic_bool has_stepped;
    struct gs_background_pool *pool;
    LIST_ENTRY(gs_pooled_job) link;
    uv_timer_t timer;
    uv_work_t work;
    uint64_t begun_ms;
};

/* The jobs of one event loop. Set `loop`, and zero the other members. */
struct gs_background_pool {
    uv_loop_t *loop;
    LIST_HEAD(, gs_pooled_job) jobs;
    void (*stopped)(void *context);
    void *context;
};

/* Starts a zeroed job, and requests a step in `first_ms`, which does not begin within this call. All pointers are
 * borrowed until `ended` is called. */
void gs_background_pool_add(struct gs_background_pool *pool, struct gs_pooled_job *pooled,
                            const struct gs_background_kind *kind, void *context, uint64_t first_ms);
/* Stops all jobs, and calls `stopped` when they have ended: at once if there are none. */
void gs_background_pool_stop(struct gs_background_pool *pool, void (*stopped)(void *context), void *context);

#endif
