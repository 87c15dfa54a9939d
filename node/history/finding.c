#include "node/history/finding.h"

#include "node/base/clock.h"

#include <pthread.h>
#include <stdlib.h>

enum {
    POLL_MS = 1000,
    SETTLE_SLICES = 8 /* The number of indexing steps that a query waits for. */
};

struct gs_finding_log {
    struct gs_finder *finder;     /* owned */
    struct gs_history_pool *pool; /* borrowed */
    pthread_t thread;
    bool running;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t wake;
    bool stopping;
};

/* Indexes one slice, and returns the time to sleep. A large backlog uses at most half of a processor. */
static uint64_t index_slice(struct gs_finding_log *finding) {
    struct gs_history_reader *reader = NULL;
    uint64_t left = 0;
    if (gs_history_borrow_early(finding->pool, &reader) != 0) {
        return POLL_MS;
    }
    uint64_t began_ms = gs_mono_ms();
    int error = gs_finder_follow(finding->finder, reader, &left);
    gs_history_return(finding->pool, reader);
    return error != 0 || left == 0 ? POLL_MS : gs_mono_ms() - began_ms + 1;
}

static void *run(void *argument) {
    struct gs_finding_log *finding = argument;
    uint64_t rest_ms = 0;
    pthread_mutex_lock(&finding->lock);
    while (!finding->stopping) {
        struct timespec until = gs_mono_after(rest_ms);
        (void)pthread_cond_timedwait(&finding->wake, &finding->lock, &until); /* whatever woke it */
        if (!finding->stopping) {
            pthread_mutex_unlock(&finding->lock);
            rest_ms = index_slice(finding);
            pthread_mutex_lock(&finding->lock);
        }
    }
    pthread_mutex_unlock(&finding->lock);
    return NULL;
}

int gs_finding_start(const char *directory, struct gs_history_pool *pool, struct gs_finding_log **ret_finding,
                     struct gs_problem *problem) {
    struct gs_finding_log *finding = calloc(1, sizeof *finding);
    if (finding == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    pthread_mutex_init(&finding->lock, NULL);
    gs_mono_cond_init(&finding->wake);
    finding->pool = pool;
    int error = gs_finder_open(directory, &finding->finder, problem);
    finding->running = error == 0 && pthread_create(&finding->thread, NULL, run, finding) == 0;
    if (!finding->running) {
        gs_finding_end(finding);
        return error != 0 ? error
                          : gs_problem_set(problem, GS_EIO, NULL, "cannot start the thread of the search index");
    }
    *ret_finding = finding;
    return 0;
}

void gs_finding_end(struct gs_finding_log *finding) {
    if (finding == NULL) {
        return;
    }
    pthread_mutex_lock(&finding->lock);
    finding->stopping = true;
    pthread_cond_signal(&finding->wake);
    pthread_mutex_unlock(&finding->lock);
    if (finding->running) {
        (void)pthread_join(finding->thread, NULL); /* fails only for a thread that is not there */
    }
    gs_finder_close(finding->finder);
    pthread_cond_destroy(&finding->wake);
    pthread_mutex_destroy(&finding->lock);
    free(finding);
}

int gs_finding_settle(struct gs_finding_log *finding, struct gs_history_reader *reader, struct gs_finder **ret_finder,
                      uint64_t *ret_left) {
    int error = 0;
    *ret_left = 1;
    for (int i = 0; error == 0 && *ret_left > 0 && i < SETTLE_SLICES; i++) {
        error = gs_finder_follow(finding->finder, reader, ret_left);
    }
    *ret_finder = finding->finder;
    return error != 0 ? error : *ret_left > 0 ? GS_EINDEXING : 0;
}
