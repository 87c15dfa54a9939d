#include "node/runtime/jobs/subject_remover.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/core/show/erased_subjects.h"
#include "node/store/reason.h"

enum {
    SUBJECTS_PER_MS =
        200, /* a pass begins with a look at all erased subjects, so it waits for longer if they are many */
    RETRY_MS = 1000,
    BUSY_MS = 50,
    SAVE_MS = 2000 /* a restart repeats about this much work */
};

static int run_step(struct gs_store *store, void *context) {
    struct gs_subject_remover *remover = context;
    const uint64_t now_ms = gs_mono_ms();
    const bool saves = remover->pass.end > 0 && now_ms - remover->saved_ms >= SAVE_MS;
    remover->saved_ms = saves || remover->pass.end == 0 ? now_ms : remover->saved_ms;
    const int error = gs_subject_pass_step(&remover->pass, store, saves);
    gs_job_health_report(GS_JOB_ID_SUBJECT_ERASURE, error != GS_EBUSY ? error : 0, gs_store_reason(store, error));
    return error;
}

static void on_step_done(void *context, int error) {
    struct gs_subject_remover *remover = context;
    if (remover->pass.is_active) {
        gs_background_request(&remover->job, error == 0 ? 0 : error == GS_EBUSY ? BUSY_MS : RETRY_MS);
    } else {
        gs_subject_pass_reset(&remover->pass);
    }
}

static int add_subject(void *pass, struct gs_slice id, gs_hlc cutoff) {
    (void)cutoff;
    gs_subject_pass_add(pass, id);
    return 0;
}

void gs_subject_remover_tick(struct gs_subject_remover *remover, struct gs_store_thread *store,
                             const struct gs_core *core) {
    if (remover->job.phase == GS_BACKGROUND_RUNNING) {
        return;
    }
    if (remover->is_due && (!remover->pass.is_active || remover->pass.awaits_repair || remover->pass.awaits_audit)) {
        gs_subject_pass_reset(&remover->pass);
        remover->is_due = false;
        (void)gs_core_visit_erased_subjects(core, NULL, add_subject, &remover->pass);
        if (remover->pass.is_active) {
            gs_background_request(&remover->job, remover->pass.count / SUBJECTS_PER_MS);
        }
    }
    if (remover->pass.is_active) {
        (void)gs_store_thread_step(store, &remover->job, run_step, on_step_done, remover);
    }
}

void gs_subject_remover_reset(struct gs_subject_remover *remover) {
    gs_subject_pass_reset(&remover->pass);
    *remover = (struct gs_subject_remover){.is_due = true, .pass = remover->pass};
}
