#include "node/runtime/idempotency/request_keeper.h"

#include "node/base/system/log.h"

#include <stdlib.h>

struct gs_request_keeper {
    uv_loop_t *loop;
    struct gs_old_requests *requests;
    void (*kept)(void *context, int error);
    void *context;
    uv_work_t work;
    bool working;
    bool forgotten; /* whoever asked for it is gone … */
    bool refused;   /* … and another one has come too early */
    struct gs_buffer entries;
    int error;
    void (*closed)(void *context); /* NULL: it is not to be closed */
    void *closed_context;
};

static void on_work(uv_work_t *work) {
    struct gs_request_keeper *keeper = work->data;
    keeper->error = gs_old_requests_add(keeper->requests, gs_slice_make(keeper->entries.bytes, keeper->entries.length));
}

static void finish(struct gs_request_keeper *keeper) {
    void (*closed)(void *context) = keeper->closed;
    void *context = keeper->closed_context;
    free(keeper);
    closed(context);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_request_keeper *keeper = work->data;
    int error = status != 0 ? GS_EIO : keeper->error;
    bool answers = !keeper->forgotten || keeper->refused;
    gs_buffer_close(&keeper->entries);
    if (error != 0) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot write old idempotency keys to disk: %s; they stay in memory, and the write will be retried",
               gs_error_message(error));
    }
    error = keeper->refused ? GS_EBUSY : error;
    keeper->working = keeper->forgotten = keeper->refused = false;
    if (keeper->closed != NULL) {
        finish(keeper);
    } else if (answers) {
        keeper->kept(keeper->context, error);
    }
}

struct gs_request_keeper *gs_request_keeper_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                void (*kept)(void *context, int error), void *context) {
    struct gs_request_keeper *keeper = calloc(1, sizeof *keeper);
    if (keeper != NULL) {
        *keeper = (struct gs_request_keeper){.loop = loop, .requests = requests, .kept = kept, .context = context};
        keeper->work.data = keeper;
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
    if (!keeper->working) {
        finish(keeper);
    }
}
