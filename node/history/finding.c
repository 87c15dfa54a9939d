#include "node/history/finding.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"

#include <stdlib.h>

enum {
    POLL_MS = 1000,
    SETTLE_SLICES = 8 /* The number of indexing steps that a query waits for. */
};

struct gs_finding_log {
    struct gs_finder *finder;     /* owned */
    struct gs_history_pool *pool; /* borrowed */
    struct gs_background job;
};

/* Indexes one slice, and returns the time to sleep. A large backlog uses at most half of a processor. */
static uint64_t index_slice(struct gs_finding_log *finding) {
    struct gs_history_reader *reader = NULL;
    uint64_t left = 0;
    if (gs_history_borrow_for_job(finding->pool, false, &reader) != 0) {
        return POLL_MS;
    }
    gs_history_use_feed(finding->pool, reader);
    uint64_t began_ms = gs_mono_ms();
    int error = gs_finder_follow(finding->finder, reader, &left);
    gs_history_return_from_job(finding->pool, reader);
    return error != 0 || left == 0 ? POLL_MS : gs_mono_ms() - began_ms + 1;
}

static void step(void *context) {
    struct gs_finding_log *finding = context;
    gs_background_request(&finding->job, index_slice(finding));
}

static const struct gs_background_kind kind = {.step = step, .name = "search-index", .is_low_priority = true};

int gs_finding_start(const char *directory, struct gs_history_pool *pool, struct gs_finding_log **ret_finding,
                     struct gs_problem *problem) {
    struct gs_finding_log *finding = calloc(1, sizeof *finding);
    finding->pool = pool;
    int error = gs_finder_open(directory, &finding->finder, problem);
    if (error != 0 || !gs_background_start(&finding->job, &kind, finding, 0)) {
        gs_finding_end(finding);
        return error != 0 ? error
                          : gs_problem_set(problem, GS_EIO, NULL, "cannot start the thread of the search index");
    }
    *ret_finding = finding;
    return 0;
}

struct gs_finder *gs_finding_finder(const struct gs_finding_log *finding) {
    return finding != NULL ? finding->finder : NULL;
}

void gs_finding_stop(struct gs_finding_log *finding) {
    if (finding != NULL) {
        gs_background_join(&finding->job);
    }
}

void gs_finding_end(struct gs_finding_log *finding) {
    if (finding == NULL) {
        return;
    }
    gs_background_close(&finding->job);
    gs_finder_close(finding->finder);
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
