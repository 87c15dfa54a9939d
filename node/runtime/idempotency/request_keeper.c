#include "node/runtime/idempotency/request_keeper.h"

#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/runtime/idempotency/foreign_requests.h"
#include "node/runtime/idempotency/request_copies.h"

#include <stdlib.h>

enum { RETRY_MS = 1000 };

struct gs_request_keeper {
    struct gs_pooled_job pooled;
    struct gs_old_requests *requests;
    struct gs_shared *shared;
    void (*kept)(void *context, int error);
    void *context;
    struct gs_problem problem;
    bool working;   /* also while an upload waits for its retry */
    bool forgotten; /* the core that requested the write no longer exists */
    bool refused;   /* a new core has requested a write before that one finished */
    struct gs_buffer entries;
    int error;
};

static void step(void *context) {
    struct gs_request_keeper *keeper = context;
    const struct gs_slice entries = gs_slice_make(keeper->entries.bytes, keeper->entries.length);
    keeper->error = entries.length > 0 ? gs_old_requests_add(keeper->requests, entries) : 0;
    gs_buffer_close(&keeper->entries);
    gs_foreign_requests_expire(keeper->requests);
    if (keeper->error == 0 && keeper->shared != NULL) {
        keeper->error = gs_request_copies_push(keeper->requests, keeper->shared, &keeper->problem);
    }
}

static void done(void *context) {
    struct gs_request_keeper *keeper = context;
    const bool is_stopping = keeper->pooled.job.is_stopping;
    int error = keeper->error;
    bool answers = !keeper->forgotten || keeper->refused;
    gs_job_health_report(GS_JOB_ID_IDEMPOTENCY_KEYS, error, error == GS_ESTORE ? keeper->problem.detail : NULL);
    if (error == GS_ESTORE && !is_stopping) {
        gs_log(
            GS_LOG_WARNING, "requests_not_kept",
            "cannot copy old idempotency keys to the database: %s; they stay in memory, and the copy will be retried",
            keeper->problem.detail);
        gs_background_retry(&keeper->pooled.job, RETRY_MS, RETRY_MS);
        return;
    }
    if (error != 0 && error != GS_ESTORE) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot write old idempotency keys to disk: %s; they stay in memory, and the write will be retried",
               gs_error_message(error));
    }
    error = keeper->refused ? GS_EBUSY : error;
    keeper->working = keeper->forgotten = keeper->refused = false;
    if (answers && !is_stopping) {
        keeper->kept(keeper->context, error);
    }
}

static void ended(void *context) {
    gs_buffer_close(&((struct gs_request_keeper *)context)->entries);
    free(context);
}

static const struct gs_background_kind kind = {.step = step, .done = done, .ended = ended};

struct gs_request_keeper *gs_request_keeper_new(struct gs_background_pool *pool, struct gs_old_requests *requests,
                                                struct gs_shared *shared, void (*kept)(void *context, int error),
                                                void *context) {
    struct gs_request_keeper *keeper = calloc(1, sizeof *keeper);
    *keeper = (struct gs_request_keeper){.requests = requests, .shared = shared, .kept = kept, .context = context};
    gs_background_pool_add(pool, &keeper->pooled, &kind, keeper, GS_BACKGROUND_NEVER);
    return keeper;
}

void gs_request_keeper_put(struct gs_request_keeper *keeper, struct gs_buffer *entries) {
    if (keeper->working) {
        keeper->refused = true;
        gs_buffer_close(entries);
        return;
    }
    keeper->entries = *entries;
    *entries = (struct gs_buffer){0};
    keeper->working = true;
    gs_background_request(&keeper->pooled.job, 0);
}

void gs_request_keeper_forget(struct gs_request_keeper *keeper) {
    keeper->forgotten = keeper->working;
    keeper->refused = false;
}
