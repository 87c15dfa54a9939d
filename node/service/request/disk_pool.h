/* The threads that run disk steps for callers that may not block.
 *
 * Threads start on demand, up to GS_DISK_THREADS_MAX. The queue allocates nothing: each job is part of a request, so
 * the fronts' limits on requests in progress bound its length. Any thread may submit. */
#ifndef GS_NODE_SERVICE_DISK_POOL_H
#define GS_NODE_SERVICE_DISK_POOL_H

struct gs_disk_pool;
struct gs_priority;

enum { GS_DISK_THREADS_MAX = 32 };

/* The submitter keeps it in place until `run` is called; the pool does not touch it afterwards. */
struct gs_disk_job {
    void (*run)(void *context);
    void *context;
    struct gs_disk_job *next; /* private to the pool */
};

/* `priority` is borrowed, and applies to the threads. Returns NULL when out of memory. */
struct gs_disk_pool *gs_disk_pool_new(const struct gs_priority *priority);
/* Runs the remaining jobs and joins the threads. NULL is allowed. */
void gs_disk_pool_free(struct gs_disk_pool *pool);

/* Jobs start in the order of submission. Returns GS_ENOMEM if the pool has no thread and cannot start one. */
int gs_disk_pool_submit(struct gs_disk_pool *pool, struct gs_disk_job *job);

#endif
