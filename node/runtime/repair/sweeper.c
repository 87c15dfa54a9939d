#include "node/runtime/repair/sweeper.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/store/reason.h"

enum {
    FIRST_PASS_MS = 5000,
    PASS_INTERVAL_MS = 24 * 3600 * 1000,
    REPEAT_MS = GS_KEEP_BEHIND_MS * 3 / 2, /* by then, a checkpoint has superseded the damaged row */
    RETRY_MS = 60000,
    NEXT_TICK_MS = 1,
    STEP_STATES = 16, /* commits wait for a step */
    STEP_BYTES = 256 * 1024
};

static int check_state(struct gs_store *store, const struct gs_state_key *key, size_t *bytes) {
    bool dropped = false;
    int error = store->methods->state_sweep->drop_if_damaged(store, key, bytes, &dropped);
    if (dropped) {
        gs_log(GS_LOG_WARNING, "damage_forgotten",
               "an older checkpointed state of %.*s/%.*s (version %llu) was damaged and has been deleted",
               (int)key->type.length, (const char *)key->type.bytes, (int)key->id.length, (const char *)key->id.bytes,
               (unsigned long long)key->version);
    }
    return error;
}

/* Runs on the store's thread. The last key of a page begins the next page, which shows whether it has a successor. */
static int step(struct gs_store *store, void *context) {
    struct gs_sweeper *sweeper = context;
    struct gs_state_page page = {.count = 0};
    uint32_t at = 0;
    size_t bytes = 0;
    int error = gs_state_page_read(store, &sweeper->next, &page);
    for (uint32_t checked = 0; error == 0 && at + 1 < page.count && checked < STEP_STATES && bytes < STEP_BYTES; at++) {
        const struct gs_state_key *key = &page.keys[at];
        if (gs_slice_compare(key->id, key[1].id) == 0 && gs_slice_compare(key->type, key[1].type) == 0) {
            error = check_state(store, key, &bytes);
            checked++;
        }
    }
    gs_job_health_report(GS_JOB_ID_STATE_SWEEP, error, gs_store_reason(store, error));
    sweeper->has_more = error != 0 || page.count == GS_STATE_PAGE_KEYS || at + 1 < page.count;
    if (error != 0) {
        gs_arena_close(&page.names);
        return error;
    }
    gs_arena_close(&sweeper->names);
    sweeper->names = page.names;
    sweeper->next = sweeper->has_more ? page.keys[at] : (struct gs_state_key){0};
    return 0;
}

static void on_step_done(void *context, int error) {
    struct gs_sweeper *sweeper = context;
    if (error != 0) {
        gs_background_retry(&sweeper->job, RETRY_MS, RETRY_MS);
    } else {
        gs_background_request(&sweeper->job, sweeper->has_more ? NEXT_TICK_MS : PASS_INTERVAL_MS);
    }
}

void gs_sweeper_tick(struct gs_sweeper *sweeper, struct gs_store_thread *store, uint64_t rebuilt) {
    const uint64_t now_ms = gs_mono_ms();
    if (sweeper->job.phase == GS_BACKGROUND_RUNNING) {
        return;
    }
    if (!sweeper->job.is_requested) {
        gs_background_request(&sweeper->job, FIRST_PASS_MS);
    }
    if (sweeper->repeat_mono_ms == 0 && rebuilt != sweeper->rebuilt) {
        sweeper->rebuilt = rebuilt;
        sweeper->repeat_mono_ms = now_ms + REPEAT_MS;
    }
    if (!sweeper->has_more && sweeper->repeat_mono_ms != 0 && now_ms >= sweeper->repeat_mono_ms) {
        sweeper->repeat_mono_ms = 0;
        gs_background_hurry(&sweeper->job);
    }
    (void)gs_store_thread_step(store, &sweeper->job, step, on_step_done, sweeper);
}

void gs_sweeper_close(struct gs_sweeper *sweeper) {
    gs_arena_close(&sweeper->names);
    *sweeper = (struct gs_sweeper){0};
}
