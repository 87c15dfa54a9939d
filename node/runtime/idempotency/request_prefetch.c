#include "node/runtime/idempotency/request_prefetch.h"

#include "node/base/system/log.h"
#include "node/runtime/idempotency/request_copies.h"

#include <stdlib.h>

enum { POLL_MS = 3000, STEP_FILES = 16 };

struct gs_request_prefetch {
    struct gs_old_requests *requests;
    struct gs_shared *shared; /* owned */
    struct gs_pooled_job pooled;
    bool more; /* this member and `error` belong to the worker while it runs */
    int error;
    bool has_warned;
};

static void step(void *context) {
    struct gs_request_prefetch *prefetch = context;
    prefetch->more = false;
    prefetch->error = gs_request_copies_fetch(prefetch->requests, prefetch->shared, STEP_FILES, &prefetch->more, NULL);
}

static void done(void *context) {
    struct gs_request_prefetch *prefetch = context;
    bool failed = prefetch->error != 0 && prefetch->error != GS_ESTORE; /* the lease reports an unavailable database */
    if (failed && !prefetch->has_warned) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot download old idempotency keys into the data directory: %s; a takeover needs them",
               gs_error_message(prefetch->error));
    }
    prefetch->has_warned = failed;
    gs_background_request(&prefetch->pooled.job, prefetch->more ? 0 : POLL_MS);
}

static void ended(void *context) {
    gs_shared_close(((struct gs_request_prefetch *)context)->shared);
    free(context);
}

static const struct gs_background_kind kind = {.step = step, .done = done, .ended = ended};

struct gs_request_prefetch *gs_request_prefetch_new(struct gs_background_pool *pool, struct gs_old_requests *requests,
                                                    const char *database_url) {
    struct gs_request_prefetch *prefetch = calloc(1, sizeof *prefetch);
    gs_shared_open(database_url, GS_SHARED_OBSERVER, &prefetch->shared);
    prefetch->requests = requests;
    gs_background_pool_add(pool, &prefetch->pooled, &kind, prefetch, POLL_MS);
    return prefetch;
}

void gs_request_prefetch_stop(struct gs_request_prefetch *prefetch) {
    if (prefetch != NULL) {
        gs_background_stop(&prefetch->pooled.job);
    }
}
