#include "node/runtime/idempotency/request_repair.h"

#include "node/base/clock.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/idempotency/request_copies.h"

enum { PERIOD_MS = 1000, VERIFIED_BYTES_PER_MS = 256 };

int gs_request_repair_run(const struct gs_request_repair *repair, struct gs_problem *problem) {
    struct gs_run_name name = {0};
    while (!repair->pooled.job.is_stopping && gs_old_requests_next(repair->requests, GS_RUN_UNREADABLE, &name)) {
        if (problem != NULL) {
            gs_notify("WATCHDOG=1");
        }
        if (gs_old_requests_restore(repair->requests, &name, (struct gs_slice){0}) != 0 && repair->shared != NULL &&
            gs_request_copies_download(repair->requests, repair->shared, &name, problem) == GS_ESTORE) {
            return GS_ESTORE;
        }
    }
    return 0;
}

static int replace_copy(struct gs_shared *shared, const struct gs_run_name *name, struct gs_slice bytes,
                        struct gs_problem *problem) {
    char text[GS_RUN_NAME_SIZE];
    gs_run_name_write(name, text);
    return shared != NULL ? shared->methods->replace_file(shared, text, name->newest_ms, bytes, problem) : 0;
}

int gs_request_repair_give_up(const struct gs_request_repair *repair, enum gs_run_flag flag,
                              struct gs_problem *problem) {
    int error = 0;
    for (struct gs_run_name name = {0}; error == 0 && gs_old_requests_next(repair->requests, flag, &name);) {
        gs_old_requests_remove(repair->requests, &name);
        error = replace_copy(repair->shared, &name, (struct gs_slice){0}, problem);
    }
    return error;
}

static void verify_next(struct gs_request_repair *repair) {
    struct gs_request_run run;
    if (!gs_old_requests_next(repair->requests, 0, &repair->verified)) {
        repair->verified = (struct gs_run_name){0};
    } else if (gs_old_requests_verify(repair->requests, &repair->verified, &run)) {
        /* After a failure, the next round compares the copy again. */
        (void)replace_copy(repair->shared, &repair->verified, gs_slice_make(run.bytes, run.size), NULL);
        repair->verify_mono_ms = gs_mono_ms() + run.size / VERIFIED_BYTES_PER_MS;
        gs_request_run_close(&run);
    }
}

static bool prepare(void *context) {
    struct gs_request_repair *repair = context;
    if (repair->unreadable == 0 && !gs_old_requests_next(repair->requests, 0, &(struct gs_run_name){0})) {
        return false;
    }
    gs_request_repair_wake(repair);
    return repair->is_active(repair->context);
}

static void step(void *context) {
    struct gs_request_repair *repair = context;
    if (gs_mono_ms() >= repair->verify_mono_ms) {
        verify_next(repair);
    }
    if (gs_old_requests_count_unreadable(repair->requests, 0) > 0) {
        gs_old_requests_advance(repair->requests, gs_wall_ms()); /* no new file may arrive that lets them expire */
        (void)gs_request_repair_run(repair, NULL);
    }
}

static void done(void *context) {
    struct gs_request_repair *repair = context;
    const uint32_t before = repair->unreadable;
    repair->unreadable = gs_old_requests_count_unreadable(repair->requests, 0);
    if (repair->unreadable != before && !repair->pooled.job.is_stopping) {
        repair->changed(repair->context);
    }
}

void gs_request_repair_start(struct gs_request_repair *repair, struct gs_background_pool *pool) {
    static const struct gs_background_kind kind = {.prepare = prepare, .step = step, .done = done};
    gs_background_pool_add(pool, &repair->pooled, &kind, repair, GS_BACKGROUND_NEVER);
}

void gs_request_repair_wake(struct gs_request_repair *repair) {
    gs_background_request(&repair->pooled.job, PERIOD_MS);
}
