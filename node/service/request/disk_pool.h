/* A thread pool that runs the parts of requests that may block on the store, on behalf of threads that must not block.
 *
 * Threads start on demand, up to GS_DISK_THREADS_MAX. The queue allocates nothing: each job is part of a request, so
 * the limits on requests in progress bound its length. Any thread may submit. */
#ifndef GS_NODE_SERVICE_DISK_POOL_H
#define GS_NODE_SERVICE_DISK_POOL_H

#include <stdint.h>

struct gs_disk_pool;
struct gs_priority;

enum { GS_DISK_THREADS_MAX = 32 };

/* A job for the thread pool. It must not be moved or freed until `run` is called; the pool does not touch it
 * afterward. */
struct gs_disk_job {
    void (*run)(void *context);
    void *context;
    /* private to the pool */
    struct gs_disk_job *next;
    uint64_t queued_ms;
};

/* Creates a pool whose threads have the scheduling priority `priority`, which is borrowed. */
struct gs_disk_pool *gs_disk_pool_new(const struct gs_priority *priority);
/* Runs the remaining jobs and joins the threads. NULL is allowed. */
void gs_disk_pool_free(struct gs_disk_pool *pool);

/* Jobs start in the order of submission. Returns GS_ENOMEM if the pool has no thread and cannot start one. */
int gs_disk_pool_submit(struct gs_disk_pool *pool, struct gs_disk_job *job);

#endif
