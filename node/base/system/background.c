#include "node/base/system/background.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/system/priority.h"

#include <sys/prctl.h>

static void lock(struct gs_background *job) {
    if (job->has_lock) {
        pthread_mutex_lock(&job->lock);
    }
}

/* A runner whose step is under way looks at the job afterward. */
static void unlock_and_notify(struct gs_background *job, bool has_changed) {
    const bool is_needed = has_changed && job->phase == GS_BACKGROUND_WAITING;
    if (job->has_lock) {
        pthread_mutex_unlock(&job->lock);
        if (is_needed) {
            pthread_cond_broadcast(&job->wake);
        }
    } else if (is_needed && job->changed != NULL) {
        job->changed(job);
    }
}

/* Returns true if the step is now due earlier. */
static bool add_request(struct gs_background *job, uint64_t delay_ms) {
    const uint64_t due_ms = delay_ms > 0 && job->phase == GS_BACKGROUND_WAITING ? gs_mono_ms() + delay_ms : delay_ms;
    if (delay_ms == GS_BACKGROUND_NEVER || (job->is_requested && job->due_ms <= due_ms)) {
        return false;
    }
    job->is_requested = true;
    job->due_ms = due_ms;
    return true;
}

void gs_background_request(struct gs_background *job, uint64_t delay_ms) {
    lock(job);
    unlock_and_notify(job, add_request(job, delay_ms));
}

void gs_background_hurry(struct gs_background *job) {
    lock(job);
    job->not_before_ms = 0;
    (void)add_request(job, 0);
    unlock_and_notify(job, true);
}

void gs_background_await(struct gs_background *job, uint64_t timeout_ms) {
    GS_ASSERT(job->has_lock);
    const struct timespec until = gs_mono_after(timeout_ms);
    pthread_mutex_lock(&job->lock);
    const uint64_t steps = job->steps + (job->phase == GS_BACKGROUND_RUNNING ? 2 : 1);
    job->not_before_ms = 0;
    (void)add_request(job, 0);
    pthread_cond_broadcast(&job->wake);
    while (job->steps < steps && pthread_cond_timedwait(&job->wake, &job->lock, &until) == 0) {
    }
    pthread_mutex_unlock(&job->lock);
}

uint64_t gs_backoff_ms(uint64_t previous_ms, uint64_t first_ms, uint64_t max_ms) {
    GS_ASSERT(first_ms > 0 && first_ms <= max_ms);
    const uint64_t doubled_ms = previous_ms <= max_ms / 2 ? 2 * previous_ms : max_ms;
    return doubled_ms > first_ms ? doubled_ms : first_ms;
}

void gs_background_retry(struct gs_background *job, uint64_t first_ms, uint64_t max_ms) {
    GS_ASSERT(job->phase == GS_BACKGROUND_RUNNING && !job->has_failed);
    job->has_failed = true;
    job->backoff_ms = gs_backoff_ms(job->backoff_ms, first_ms, max_ms);
}

bool gs_background_is_failing(const struct gs_background *job) {
    return job->backoff_ms > 0;
}

uint64_t gs_background_wait_ms(const struct gs_background *job) {
    GS_ASSERT(job->phase == GS_BACKGROUND_WAITING);
    if (!job->is_requested) {
        return GS_BACKGROUND_NEVER;
    }
    const uint64_t at_ms = job->due_ms > job->not_before_ms ? job->due_ms : job->not_before_ms;
    const uint64_t now_ms = at_ms > 0 ? gs_mono_ms() : 0;
    return at_ms > now_ms ? at_ms - now_ms : 0;
}

void gs_background_begin_step(struct gs_background *job) {
    GS_ASSERT(job->phase == GS_BACKGROUND_WAITING);
    job->phase = GS_BACKGROUND_RUNNING;
    job->is_requested = job->has_failed = false;
}

bool gs_background_end_step(struct gs_background *job) {
    GS_ASSERT(job->phase == GS_BACKGROUND_RUNNING);
    const uint64_t delay_ms = job->has_failed ? 0 : job->is_requested ? job->due_ms : GS_BACKGROUND_NEVER;
    job->phase = GS_BACKGROUND_WAITING;
    job->steps++;
    job->backoff_ms = job->has_failed ? job->backoff_ms : 0;
    job->not_before_ms = job->has_failed ? gs_mono_ms() + job->backoff_ms : 0;
    job->is_requested = false;
    (void)add_request(job, delay_ms);
    return delay_ms == 0 && !job->has_failed;
}

static void *run(void *argument) {
    struct gs_background *job = argument;
    (void)prctl(PR_SET_NAME, job->kind->name != NULL ? job->kind->name : "background");
    if (job->kind->is_low_priority) {
        gs_priority_background();
    }
    if (job->kind->began != NULL) {
        job->kind->began(job->context);
    }
    pthread_mutex_lock(&job->lock);
    while (!job->is_stopping) {
        const uint64_t wait_ms = gs_background_wait_ms(job);
        if (wait_ms == GS_BACKGROUND_NEVER) {
            pthread_cond_wait(&job->wake, &job->lock);
        } else if (wait_ms > 0) {
            const struct timespec until = gs_mono_after(wait_ms);
            (void)pthread_cond_timedwait(&job->wake, &job->lock, &until);
        } else {
            gs_background_begin_step(job);
            pthread_mutex_unlock(&job->lock);
            job->kind->step(job->context);
            pthread_mutex_lock(&job->lock);
            (void)gs_background_end_step(job);
            pthread_cond_broadcast(&job->wake); /* for gs_background_await */
        }
    }
    job->phase = GS_BACKGROUND_STOPPED;
    pthread_mutex_unlock(&job->lock);
    if (job->kind->ended != NULL) {
        job->kind->ended(job->context);
    }
    return NULL;
}

bool gs_background_start(struct gs_background *job, const struct gs_background_kind *kind, void *context,
                         uint64_t first_ms) {
    GS_ASSERT(job->kind == NULL && kind->prepare == NULL && kind->done == NULL && kind->period_ms == 0);
    job->kind = kind;
    job->context = context;
    job->has_lock = true;
    pthread_mutex_init(&job->lock, NULL);
    gs_mono_cond_init(&job->wake);
    (void)add_request(job, first_ms);
    job->has_thread = pthread_create(&job->thread, NULL, run, job) == 0;
    if (!job->has_thread) {
        job->phase = GS_BACKGROUND_STOPPED;
    }
    return job->has_thread;
}

void gs_background_stop(struct gs_background *job) {
    lock(job);
    job->is_stopping = true;
    unlock_and_notify(job, true);
}

void gs_background_join(struct gs_background *job) {
    gs_background_stop(job);
    if (job->has_thread) {
        pthread_join(job->thread, NULL);
        job->has_thread = false;
        GS_ASSERT(job->phase == GS_BACKGROUND_STOPPED);
    }
}

void gs_background_close(struct gs_background *job) {
    gs_background_join(job);
    if (job->has_lock) {
        job->has_lock = false;
        pthread_cond_destroy(&job->wake);
        pthread_mutex_destroy(&job->lock);
    }
}
