#include "node/runtime/idempotency/request_keeper.h"

#include "node/base/system/log.h"
#include "node/runtime/idempotency/request_copies.h"

#include <stdlib.h>

enum { RETRY_MS = 1000 };

struct gs_request_keeper {
    uv_loop_t *loop;
    struct gs_old_requests *requests;
    struct gs_shared *shared;
    void (*kept)(void *context, int error);
    void *context;
    uv_work_t work;
    uv_timer_t retry; /* retries an upload; `working` stays set meanwhile */
    struct gs_problem problem;
    bool working;
    bool forgotten; /* the core that requested the write no longer exists */
    bool refused;   /* a new core has requested a write before that one finished */
    struct gs_buffer entries;
    int error;
    void (*closed)(void *context); /* NULL: it is not to be closed */
    void *closed_context;
};

static void on_work(uv_work_t *work) {
    struct gs_request_keeper *keeper = work->data;
    const struct gs_slice entries = gs_slice_make(keeper->entries.bytes, keeper->entries.length);
    keeper->error = entries.length > 0 ? gs_old_requests_add(keeper->requests, entries) : 0;
    gs_buffer_close(&keeper->entries);
    if (keeper->error == 0 && keeper->shared != NULL) {
        keeper->error = gs_request_copies_push(keeper->requests, keeper->shared, &keeper->problem);
    }
}

static void finish(uv_handle_t *retry) {
    struct gs_request_keeper *keeper = retry->data;
    void (*closed)(void *context) = keeper->closed;
    void *context = keeper->closed_context;
    free(keeper);
    closed(context);
}

static void on_worked(uv_work_t *work, int status);

static void on_retry(uv_timer_t *timer) {
    struct gs_request_keeper *keeper = timer->data;
    (void)uv_queue_work(keeper->loop, &keeper->work, on_work, on_worked); /* it fails without a job */
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_request_keeper *keeper = work->data;
    int error = status != 0 ? GS_EIO : keeper->error;
    bool answers = !keeper->forgotten || keeper->refused;
    if (error == GS_ESTORE && keeper->closed == NULL) {
        gs_log(
            GS_LOG_WARNING, "requests_not_kept",
            "cannot copy old idempotency keys to the database: %s; they stay in memory, and the copy will be retried",
            keeper->problem.detail);
        uv_timer_start(&keeper->retry, on_retry, RETRY_MS, 0);
        return;
    }
    if (error != 0 && error != GS_ESTORE) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot write old idempotency keys to disk: %s; they stay in memory, and the write will be retried",
               gs_error_message(error));
    }
    error = keeper->refused ? GS_EBUSY : error;
    keeper->working = keeper->forgotten = keeper->refused = false;
    if (keeper->closed != NULL) {
        uv_close((uv_handle_t *)&keeper->retry, finish);
    } else if (answers) {
        keeper->kept(keeper->context, error);
    }
}

struct gs_request_keeper *gs_request_keeper_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                struct gs_shared *shared, void (*kept)(void *context, int error),
                                                void *context) {
    struct gs_request_keeper *keeper = calloc(1, sizeof *keeper);
    if (keeper != NULL) {
        *keeper = (struct gs_request_keeper){
            .loop = loop, .requests = requests, .shared = shared, .kept = kept, .context = context};
        uv_timer_init(loop, &keeper->retry);
        keeper->work.data = keeper->retry.data = keeper;
    }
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
    keeper->working = uv_queue_work(keeper->loop, &keeper->work, on_work, on_worked) == 0; /* it fails without a job */
}

void gs_request_keeper_forget(struct gs_request_keeper *keeper) {
    keeper->forgotten = keeper->working;
    keeper->refused = false;
}

void gs_request_keeper_close(struct gs_request_keeper *keeper, void (*closed)(void *context), void *context) {
    if (keeper == NULL) {
        closed(context);
        return;
    }
    keeper->closed = closed;
    keeper->closed_context = context;
    if (!keeper->working || uv_is_active((uv_handle_t *)&keeper->retry) != 0) {
        uv_close((uv_handle_t *)&keeper->retry, finish);
    }
}
