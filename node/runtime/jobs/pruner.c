#include "node/runtime/jobs/pruner.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/core/log/foreign_rows.h"
#include "node/model/ownership.h"
#include "node/store/reason.h"

enum {
    RUN_MS = 30,  /* how long steps follow each other after a tick */
    STEP_MS = 10, /* commits wait for a step, so a longer one makes the next one smaller */
    STEP_ROWS_MIN = 8,
    RETRY_MS = 10000
};

/* `listed_ms` is the duration of the query for keys. It stands for the round trip, which a smaller step would not save.
 */
static void adapt_step(struct gs_prune_scan *scan, uint32_t rows, uint64_t took_ms, uint64_t listed_ms) {
    const bool is_slow = took_ms > STEP_MS + listed_ms;
    if (is_slow && scan->step_rows > STEP_ROWS_MIN) {
        scan->step_rows /= 2;
    } else if (!is_slow && rows == scan->step_rows && scan->step_rows < GS_STATE_PAGE_KEYS) {
        scan->step_rows *= 2;
    }
}

static int prune_states(struct gs_store *store, struct gs_prune_scan *scan) {
    struct gs_state_page page = {.count = 0};
    struct gs_state_key foreign[GS_STATE_PAGE_KEYS];
    uint32_t count = 0;
    uint32_t at = 0;
    const uint64_t list_ms = gs_mono_ms();
    int error = gs_state_page_read(store, &scan->next, &page);
    for (; error == 0 && at < page.count && count < scan->step_rows; at++) {
        if (gs_is_foreign(scan->own, page.keys[at].type, page.keys[at].id)) {
            foreign[count++] = page.keys[at];
        }
    }
    if (count > 0) {
        const uint64_t begin_ms = gs_mono_ms();
        error = store->methods->state_sweep->drop(store, foreign, count);
        adapt_step(scan, count, gs_mono_ms() - begin_ms, begin_ms - list_ms);
        scan->has_loose_pieces = store->methods->sweep_pieces != NULL;
    }
    if (error != 0 || page.count == 0) {
        scan->states_done = error == 0;
        gs_arena_close(&page.names);
        return error;
    }
    gs_arena_close(&scan->names);
    scan->names = page.names;
    scan->next = page.keys[at - 1];
    scan->next.version++;
    scan->deleted += count;
    return 0;
}

static int prune(struct gs_store *store, struct gs_prune_scan *scan) {
    const struct gs_state_sweep_methods *methods = store->methods->state_sweep;
    if (!scan->is_prepared && methods != NULL) {
        return methods->prepare_pruning(store, scan->own, &scan->cursor, &scan->is_prepared);
    }
    return scan->has_loose_pieces ? store->methods->sweep_pieces(store, &scan->has_loose_pieces)
                                  : prune_states(store, scan);
}

/* Runs on the store's thread. */
static int step(struct gs_store *store, void *context) {
    const int error = prune(store, &((struct gs_pruner *)context)->scan);
    gs_job_health_report(GS_JOB_ID_SPLIT_CLEANUP, error, gs_store_reason(store, error));
    return error;
}

static void on_step_done(void *context, int error) {
    struct gs_pruner *pruner = context;
    if (error != 0) {
        gs_background_retry(&pruner->job, RETRY_MS, RETRY_MS);
        gs_log(GS_LOG_WARNING, "foreign_states_pending", "cannot delete the states of other shards, and will retry: %s",
               gs_error_message(error));
    } else if (pruner->scan.states_done) {
        pruner->phase = GS_PRUNER_DONE;
        gs_log(GS_LOG_INFO, "foreign_states_deleted",
               "the store has no more states of other shards (%llu rows deleted)",
               (unsigned long long)pruner->scan.deleted);
    } else { /* a step with a delay waits for the next tick */
        gs_background_request(&pruner->job, gs_mono_ms() < pruner->pause_mono_ms ? 0 : 1);
    }
}

void gs_pruner_tick(struct gs_pruner *pruner, struct gs_store_thread *store, const struct gs_core *core) {
    if (pruner->phase == GS_PRUNER_NEW && gs_foreign_rows_exist(core, &pruner->scan.own)) {
        pruner->phase = GS_PRUNER_WAITING;
        pruner->scan.step_rows = STEP_ROWS_MIN;
        gs_log(GS_LOG_INFO, "foreign_states_pending",
               "the states of other shards will be deleted once every region has applied all writes from before the "
               "split");
    }
    if (pruner->phase == GS_PRUNER_WAITING && gs_foreign_rows_may_be_deleted(core)) {
        pruner->phase = GS_PRUNER_DELETING;
        gs_background_request(&pruner->job, 0);
    }
    if (pruner->job.phase == GS_BACKGROUND_WAITING) {
        pruner->pause_mono_ms = gs_mono_ms() + RUN_MS;
        (void)gs_store_thread_step(store, &pruner->job, step, on_step_done, pruner);
    }
}

bool gs_pruner_is_pending(const struct gs_pruner *pruner, const struct gs_core *core) {
    return pruner->phase != GS_PRUNER_DONE && gs_foreign_rows_exist(core, &(struct gs_shard){0});
}

void gs_pruner_close(struct gs_pruner *pruner) {
    gs_arena_close(&pruner->scan.names);
    *pruner = (struct gs_pruner){0};
}
