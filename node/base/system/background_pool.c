#include "node/base/system/background_pool.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"

#include <sys/prctl.h>

static void advance(struct gs_background *job);

static void on_work(uv_work_t *work) {
    const struct gs_background *job = work->data;
    (void)prctl(PR_SET_NAME, "pool");
    job->kind->step(job->context);
}

static void end_step(struct gs_pooled_job *pooled) {
    const uint64_t period_ms = pooled->job.kind->period_ms;
    if (period_ms > 0) {
        const uint64_t took_ms = gs_mono_ms() - pooled->begun_ms;
        gs_background_request(&pooled->job, took_ms < period_ms ? period_ms - took_ms : 0);
    }
    (void)gs_background_end_step(&pooled->job);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_pooled_job *pooled = work->data;
    GS_ASSERT(status == 0); /* the work is never canceled */
    if (pooled->job.kind->done != NULL) {
        pooled->job.kind->done(pooled->job.context);
    }
    end_step(pooled);
    advance(&pooled->job);
}

static void run_lowered(void *context) {
    struct gs_pooled_job *pooled = context;
    pooled->job.kind->step(pooled->job.context);
    pooled->has_stepped = true;
    gs_wake_send(&pooled->stepped);
}

static void on_stepped(uv_poll_t *poll, int status, int events) {
    struct gs_pooled_job *pooled = poll->data;
    (void)status;
    (void)events;
    gs_wake_heard(&pooled->stepped);
    if (atomic_exchange(&pooled->has_stepped, false)) {
        uv_unref((uv_handle_t *)poll);
        on_worked(&pooled->work, 0);
    }
}

/* A thread of the pool could not regain its priority without a privilege, so a job of low priority has its own thread.
 * Returns false if that cannot be started. */
static bool begin_lowered(struct gs_pooled_job *pooled) {
    static const struct gs_background_kind lowered = {.step = run_lowered, .name = "pool", .is_low_priority = true};
    if (pooled->lowered.kind == NULL && gs_wake_open(&pooled->stepped, pooled->pool->loop, on_stepped) == 0) {
        pooled->stepped.poll.data = pooled;
        uv_unref((uv_handle_t *)&pooled->stepped.poll);
        (void)gs_background_start(&pooled->lowered, &lowered, pooled, GS_BACKGROUND_NEVER);
    }
    if (pooled->lowered.has_thread) {
        uv_ref((uv_handle_t *)&pooled->stepped.poll); /* Like work on the pool, a step keeps the loop running. */
        gs_background_hurry(&pooled->lowered);
    }
    return pooled->lowered.has_thread;
}

/* Returns false if the step had nothing to do on the pool, and has already ended. */
static bool begin_step(struct gs_pooled_job *pooled) {
    gs_background_begin_step(&pooled->job);
    pooled->begun_ms = gs_mono_ms();
    if (pooled->job.kind->prepare != NULL && !pooled->job.kind->prepare(pooled->job.context)) {
        end_step(pooled);
        return false;
    }
    if (pooled->job.kind->is_low_priority && begin_lowered(pooled)) {
        return true;
    }
    const int error = uv_queue_work(pooled->pool->loop, &pooled->work, on_work, on_worked);
    GS_ASSERT(error == 0); /* it fails only without a function */
    return true;
}

static void on_timer(uv_timer_t *timer) {
    advance(timer->data);
}

static void on_closed(uv_handle_t *handle) {
    struct gs_pooled_job *pooled = handle->data;
    struct gs_background_pool *pool = pooled->pool;
    if (pooled->lowered.kind != NULL && handle == (uv_handle_t *)&pooled->timer) {
        gs_background_close(&pooled->lowered);
        uv_close((uv_handle_t *)&pooled->stepped.poll, on_closed);
        return;
    }
    if (pooled->lowered.kind != NULL) {
        gs_wake_end(&pooled->stepped);
    }
    LIST_REMOVE(pooled, link);
    if (pooled->job.kind->ended != NULL) {
        pooled->job.kind->ended(pooled->job.context);
    }
    if (LIST_EMPTY(&pool->jobs) && pool->stopped != NULL) {
        pool->stopped(pool->context);
    }
}

static void advance(struct gs_background *job) {
    struct gs_pooled_job *pooled = (struct gs_pooled_job *)job;
    (void)uv_timer_stop(&pooled->timer);
    while (!job->is_stopping) {
        const uint64_t wait_ms = gs_background_wait_ms(job);
        if (wait_ms > 0 && wait_ms != GS_BACKGROUND_NEVER) {
            (void)uv_timer_start(&pooled->timer, on_timer, wait_ms, 0);
        }
        if (wait_ms > 0 || begin_step(pooled)) {
            return;
        }
    }
    if (!job->kind->finishes_work || !begin_step(pooled)) {
        job->phase = GS_BACKGROUND_STOPPED;
        uv_close((uv_handle_t *)&pooled->timer, on_closed);
    }
}

void gs_background_pool_add(struct gs_background_pool *pool, struct gs_pooled_job *pooled,
                            const struct gs_background_kind *kind, void *context, uint64_t first_ms) {
    GS_ASSERT(pool->stopped == NULL && pooled->job.kind == NULL);
    GS_ASSERT(kind->began == NULL && (kind->prepare != NULL || !kind->finishes_work));
    gs_background_request(&pooled->job, first_ms);
    pooled->job.kind = kind;
    pooled->job.context = context;
    pooled->job.changed = advance;
    pooled->pool = pool;
    LIST_INSERT_HEAD(&pool->jobs, pooled, link);
    (void)uv_timer_init(pool->loop, &pooled->timer); /* cannot fail */
    pooled->timer.data = pooled->work.data = pooled;
    if (first_ms != GS_BACKGROUND_NEVER) {
        (void)uv_timer_start(&pooled->timer, on_timer, first_ms, 0);
    }
}

void gs_background_pool_stop(struct gs_background_pool *pool, void (*stopped)(void *context), void *context) {
    GS_ASSERT(pool->stopped == NULL && stopped != NULL);
    pool->stopped = stopped;
    pool->context = context;
    for (struct gs_pooled_job *pooled = LIST_FIRST(&pool->jobs); pooled != NULL; pooled = LIST_NEXT(pooled, link)) {
        gs_background_stop(&pooled->job);
    }
    if (LIST_EMPTY(&pool->jobs)) {
        stopped(context);
    }
}
