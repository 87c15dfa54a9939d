#include "node/runtime/idempotency/request_prefetch.h"

#include "node/base/system/log.h"
#include "node/runtime/idempotency/request_copies.h"

#include <stdlib.h>

enum { POLL_MS = 3000 };

struct gs_request_prefetch {
    struct gs_old_requests *requests;
    struct gs_shared *shared; /* owned; NULL once it has stopped */
    uv_timer_t timer;
    uv_work_t work;
    bool is_working, is_stopped;
    bool more; /* this member and `error` belong to the worker while it runs */
    int error;
    bool has_warned;
    void (*closed)(void *context);
    void *closed_context;
};

static void on_work(uv_work_t *work) {
    struct gs_request_prefetch *prefetch = work->data;
    prefetch->more = false;
    prefetch->error = gs_request_copies_fetch(prefetch->requests, prefetch->shared, 1, &prefetch->more, NULL);
}

static void on_closed(uv_handle_t *timer) {
    struct gs_request_prefetch *prefetch = timer->data;
    void (*closed)(void *context) = prefetch->closed;
    void *context = prefetch->closed_context;
    free(prefetch);
    closed(context);
}

static void finish(struct gs_request_prefetch *prefetch) {
    gs_shared_close(prefetch->shared);
    prefetch->shared = NULL;
    if (prefetch->closed != NULL) {
        uv_close((uv_handle_t *)&prefetch->timer, on_closed);
    }
}

static void on_timer(uv_timer_t *timer);

static void on_worked(uv_work_t *work, int status) {
    struct gs_request_prefetch *prefetch = work->data;
    (void)status; /* the work is never canceled */
    prefetch->is_working = false;
    bool failed = prefetch->error != 0 && prefetch->error != GS_ESTORE; /* the lease reports an unavailable database */
    if (failed && !prefetch->has_warned) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot download old idempotency keys into the data directory: %s; a takeover needs them",
               gs_error_message(prefetch->error));
    }
    prefetch->has_warned = failed;
    if (prefetch->is_stopped) {
        finish(prefetch);
    } else {
        uv_timer_start(&prefetch->timer, on_timer, prefetch->more ? 0 : POLL_MS, 0);
    }
}

static void on_timer(uv_timer_t *timer) {
    struct gs_request_prefetch *prefetch = timer->data;
    prefetch->is_working = uv_queue_work(timer->loop, &prefetch->work, on_work, on_worked) == 0;
}

struct gs_request_prefetch *gs_request_prefetch_new(uv_loop_t *loop, struct gs_old_requests *requests,
                                                    const char *database_url) {
    struct gs_request_prefetch *prefetch = calloc(1, sizeof *prefetch);
    if (prefetch == NULL || gs_shared_open(database_url, GS_SHARED_OBSERVER, &prefetch->shared) != 0 ||
        prefetch->shared == NULL) {
        free(prefetch);
        return NULL;
    }
    prefetch->requests = requests;
    uv_timer_init(loop, &prefetch->timer);
    prefetch->timer.data = prefetch->work.data = prefetch;
    uv_timer_start(&prefetch->timer, on_timer, POLL_MS, 0);
    return prefetch;
}

void gs_request_prefetch_stop(struct gs_request_prefetch *prefetch) {
    if (prefetch == NULL) {
        return;
    }
    prefetch->is_stopped = true;
    uv_timer_stop(&prefetch->timer);
    if (!prefetch->is_working) {
        finish(prefetch);
    }
}

void gs_request_prefetch_close(struct gs_request_prefetch *prefetch, void (*closed)(void *context), void *context) {
    if (prefetch == NULL) {
        closed(context);
        return;
    }
    prefetch->closed = closed;
    prefetch->closed_context = context;
    gs_request_prefetch_stop(prefetch);
}
