/* A background job: work that runs in steps, away from the event loop and from requests.
 *
 *     WAITING ── a request is due ──▶ RUNNING ── the step has ended ──▶ WAITING ── stop ──▶ STOPPED
 *
 * A job has one of three runners: a thread of its own (here), libuv's pool (background_pool.h), or the store's thread
 * (gs_store_thread_step), which also applies the stall timeout to each step. All of them promise:
 * 1. Steps never overlap, and each step sees the writes of the previous one.
 * 2. A step runs only on request, and satisfies all earlier requests. A request during a step leads to another step.
 * 3. After a failed step, the next one begins when the backoff has passed. Only gs_background_hurry shortens it.
 * 4. A stop ends a wait at once, and lets the current step finish. Later requests are ignored.
 *
 * Any thread may use a job that has its own thread. The job's lock is never held during a callback, so a caller may
 * hold its own locks, except while it waits for the job. Other jobs are used only on the event loop. */
#ifndef GS_NODE_BASE_SYSTEM_BACKGROUND_H
#define GS_NODE_BASE_SYSTEM_BACKGROUND_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The delay of a step that is not needed. */
#define GS_BACKGROUND_NEVER UINT64_MAX

/* What a job does. Only `step` is required. */
struct gs_background_kind {
    void (*step)(void *context);
    void (*began)(void *context); /* on the job's own thread, before the first step */
    void (*ended)(void *context); /* after the last step, on the job's own thread or on the event loop */
    const char *name;             /* of the job's own thread, in at most 15 bytes; NULL means "background" */
    bool is_low_priority;
    /* The following members are for jobs on the pool. Both functions run on the event loop, as a part of the step. */
    bool (*prepare)(void *context); /* before `step`; false skips `step` and `done` */
    void (*done)(void *context);    /* after `step` */
    uint64_t period_ms;             /* unless 0, each step requests another one, this long after its own start */
    bool finishes_work;             /* after a stop, steps continue without a pause until `prepare` returns false */
};

/* The owner embeds the job, which must not move. A zeroed job is waiting and has no request. */
struct gs_background {
    atomic_bool is_stopping; /* a long step may poll it, on any thread; the other members belong to the runners */
    enum { GS_BACKGROUND_WAITING, GS_BACKGROUND_RUNNING, GS_BACKGROUND_STOPPED } phase;
    bool is_requested, has_failed;
    uint64_t due_ms; /* monotonic; during a step, relative to its end */
    uint64_t backoff_ms, not_before_ms;
    uint64_t steps; /* that have ended */
    const struct gs_background_kind *kind;
    void *context;
    void (*changed)(struct gs_background *job); /* tells a runner on the event loop to look at the waiting job */
    bool has_lock, has_thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    pthread_t thread;
};

/* Starts a zeroed job on its own thread, and requests a step in `first_ms`. `kind` and `context` are borrowed until the
 * job has ended. Returns false if there is no thread; the job is then stopped, and `ended` is not called. */
bool gs_background_start(struct gs_background *job, const struct gs_background_kind *kind, void *context,
                         uint64_t first_ms);
/* Requests a step in `delay_ms`, unless an earlier one is requested. During a step, the delay begins at its end. */
void gs_background_request(struct gs_background *job, uint64_t delay_ms);
/* Requests a step now, even during a backoff. If the current step fails, its backoff still applies. */
void gs_background_hurry(struct gs_background *job);
/* Hurries a job that has its own thread, and waits up to `timeout_ms` for the end of a step that began after the call.
 */
void gs_background_await(struct gs_background *job, uint64_t timeout_ms);

/* Doubles the previous pause, which is 0 at first, within `first_ms` and `max_ms`. */
uint64_t gs_backoff_ms(uint64_t previous_ms, uint64_t first_ms, uint64_t max_ms);
/* Marks the current step as failed. The backoff grows by gs_backoff_ms until a step succeeds. */
void gs_background_retry(struct gs_background *job, uint64_t first_ms, uint64_t max_ms);
/* True from gs_background_retry until a step has succeeded. Only the job's callbacks may call it. */
bool gs_background_is_failing(const struct gs_background *job);

/* Asks the job to stop, and does not wait. It may be called repeatedly. */
void gs_background_stop(struct gs_background *job);
/* Stops the job, and waits for its thread if it has one. Other threads may still make requests. */
void gs_background_join(struct gs_background *job);
/* Joins the job and frees its lock. No other thread may use the job any longer. A zeroed job is allowed. */
void gs_background_close(struct gs_background *job);

/* For runners: the time until the next step of a waiting job, or GS_BACKGROUND_NEVER, and the two ends of a step. */
uint64_t gs_background_wait_ms(const struct gs_background *job);
void gs_background_begin_step(struct gs_background *job);
/* Returns true if the next step was requested without a delay. */
bool gs_background_end_step(struct gs_background *job);

#endif
