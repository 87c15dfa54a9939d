#include "node/service/history/consequence_search.h"

#include "node/base/clock.h"
#include "node/base/system/priority.h"
#include "node/history/pool_renewal.h"
#include "node/store/cache_budget.h"

#include <inttypes.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <time.h>

enum { REPLAY_BYTES_MAX = 64 << 20, GRANT_STEP_BYTES = 1 << 20, TRANSACTION_MS = 250 };

/* Only one search at a time may exceed its share, or two would count on the same free memory. */
static pthread_mutex_t large_search = PTHREAD_MUTEX_INITIALIZER;

struct run {
    struct gs_history_pool *pool; /* NULL if the transaction must last */
    const struct gs_past *past;
    struct gs_consequences_goal goal;
    struct gs_consequences *found;
    struct gs_problem *problem;
    uint64_t granted_bytes, renewed_ms;
    uint64_t indexed; /* the position of the history index when the search was requested */
    bool is_large, is_job;
    int error;
};

static int renew_if_due(struct run *run) {
    if (run->pool == NULL || gs_mono_ms() - run->renewed_ms < TRANSACTION_MS) {
        return 0;
    }
    const int error = gs_history_renew(run->pool, run->past->reader, &run->is_job);
    run->renewed_ms = gs_mono_ms();
    return error;
}

static int grant_more(struct run *run, size_t held, size_t wanted) {
    const uint64_t budget = gs_cache_budget_total();
    while (!run->is_large) {
        const struct timespec until = {.tv_sec = time(NULL) + 1};
        run->is_large = pthread_mutex_timedlock(&large_search, &until) == 0;
        const int error = renew_if_due(run);
        if (error != 0) {
            return error;
        }
    }
    run->granted_bytes = held + wanted + GRANT_STEP_BYTES;
    return gs_cache_budget_admits(held, wanted)
               ? 0
               : gs_problem_set(run->problem, GS_ETOOBIG, "/events",
                                "the search does not fit into the memory budget of %" PRIu64 " MiB (GS_MEMORY_BYTES)",
                                budget >> 20);
}

static int proceed(void *context, size_t held, size_t wanted) {
    struct run *run = context;
    const int error = held + wanted > run->granted_bytes ? grant_more(run, held, wanted) : 0;
    return error != 0 ? error : renew_if_due(run);
}

static int search(struct run *run) {
    run->granted_bytes = gs_cache_budget_total() / GS_REQUEST_BUDGET_SHARE;
    run->renewed_ms = gs_mono_ms();
    run->goal.now_ms = gs_wall_ms();
    run->goal.resources = (struct gs_consequences_resources){gs_cache_budget_share(REPLAY_BYTES_MAX), proceed, run};
    const int error = gs_consequences_find(run->past, &run->goal, run->found, run->problem);
    if (run->is_large) {
        pthread_mutex_unlock(&large_search);
    }
    if (run->is_job) {
        gs_history_end_job(run->pool);
    }
    return error;
}

/* A transaction belongs to one thread, so each side of a handover begins its own. The index must not have shrunk. */
static int take_reader(const struct run *run) {
    struct gs_history_reader *reader = run->past->reader;
    uint64_t indexed = 0;
    int error = reader->methods->begin(reader);
    error = error != 0 ? error : reader->methods->extent(reader, &(uint64_t){0}, &indexed);
    return error == 0 && indexed < run->indexed ? GS_ESTORE : error;
}

/* A thread cannot raise its priority again without a privilege, so the search needs its own. */
static void *search_lowered(void *context) {
    struct run *run = context;
    (void)prctl(PR_SET_NAME, "consequences");
    gs_priority_background();
    const int error = take_reader(run);
    run->error = error != 0 ? error : search(run);
    run->past->reader->methods->end(run->past->reader);
    return NULL;
}

int gs_consequence_search(struct gs_history_pool *pool, const struct gs_past *past, struct gs_consequences_goal goal,
                          struct gs_consequences *found, struct gs_problem *problem) {
    struct run run = {.pool = pool, .past = past, .goal = goal, .found = found, .problem = problem};
    pthread_t thread;
    if (pool == NULL) {
        return search(&run);
    }
    int error = past->reader->methods->extent(past->reader, &(uint64_t){0}, &run.indexed);
    if (error != 0) {
        return error;
    }
    past->reader->methods->end(past->reader);
    const bool has_thread = pthread_create(&thread, NULL, search_lowered, &run) == 0;
    if (has_thread) {
        pthread_join(thread, NULL);
    }
    error = take_reader(&run);
    return error != 0 ? error : has_thread ? run.error : search(&run);
}
