#include "node/service/request/disk_pool.h"

#include "node/base/clock.h"
#include "node/base/system/priority.h"
#include "node/base/system/queue_delay.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>

struct gs_disk_pool {
    const struct gs_priority *priority;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct gs_disk_job *first, **end;
    uint32_t unfinished; /* jobs that are queued or running */
    uint32_t thread_count;
    pthread_t threads[GS_DISK_THREADS_MAX];
    bool closing;
};

struct gs_disk_pool *gs_disk_pool_new(const struct gs_priority *priority) {
    struct gs_disk_pool *pool = calloc(1, sizeof *pool);
    pool->priority = priority;
    pool->end = &pool->first;
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->changed, NULL);
    return pool;
}

void gs_disk_pool_free(struct gs_disk_pool *pool) {
    if (pool == NULL) {
        return;
    }
    pthread_mutex_lock(&pool->lock);
    pool->closing = true;
    pthread_cond_broadcast(&pool->changed);
    pthread_mutex_unlock(&pool->lock);
    for (uint32_t i = 0; i < pool->thread_count; i++) {
        pthread_join(pool->threads[i], NULL);
    }
    pthread_cond_destroy(&pool->changed);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

static void *work(void *context) {
    struct gs_disk_pool *pool = context;
    gs_priority_serve(pool->priority);
    pthread_mutex_lock(&pool->lock);
    while (pool->first != NULL || !pool->closing) {
        struct gs_disk_job *job = pool->first;
        if (job == NULL) {
            pthread_cond_wait(&pool->changed, &pool->lock);
            continue;
        }
        pool->first = job->next;
        pool->end = job->next != NULL ? pool->end : &pool->first;
        pthread_mutex_unlock(&pool->lock);
        gs_queue_delay_note(GS_QUEUE_DISK, job->queued_ms, gs_mono_ms());
        job->run(job->context);
        pthread_mutex_lock(&pool->lock);
        pool->unfinished--;
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

int gs_disk_pool_submit(struct gs_disk_pool *pool, struct gs_disk_job *job) {
    job->queued_ms = gs_mono_ms();
    pthread_mutex_lock(&pool->lock);
    if (pool->unfinished >= pool->thread_count && pool->thread_count < GS_DISK_THREADS_MAX &&
        pthread_create(&pool->threads[pool->thread_count], NULL, work, pool) == 0) {
        pool->thread_count++;
    }
    bool accepted = pool->thread_count > 0;
    if (accepted) {
        job->next = NULL;
        *pool->end = job;
        pool->end = &job->next;
        pool->unfinished++;
        pthread_cond_signal(&pool->changed);
    }
    pthread_mutex_unlock(&pool->lock);
    return accepted ? 0 : GS_ENOMEM;
}
