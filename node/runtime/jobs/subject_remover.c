#include "node/runtime/jobs/subject_remover.h"

#include "node/base/system/job_health.h"
#include "node/core/show/erased_subjects.h"
#include "node/history/erase.h"
#include "node/store/log/rewrite.h"
#include "node/store/notes.h"
#include "node/store/reason.h"

enum {
    DELAY_MS = 5000, /* the request that wrote the erasure is scanning its own region's log */
    RETRY_MS = 1000,
    STEP_RECORDS = 32 /* commits wait for a step */
};

static const char note_name[] = "subjects-removed";

struct step {
    struct gs_erased *erased;
    struct gs_buffer record, rewrites;
    uint64_t *first_damaged; /* NULL if a damaged record stops the step */
};

static int on_row(void *context, const struct gs_stored_row *row) {
    struct step *step = context;
    step->record.length = 0;
    if (!row->intact && step->first_damaged != NULL) {
        *step->first_damaged = *step->first_damaged > 0 ? *step->first_damaged : row->position;
        return 0;
    }
    const int error =
        row->intact ? gs_erase_subjects_from_record(row->record, step->erased, &step->record) : GS_ECORRUPT;
    if (error == 0 && step->record.length > 0) {
        gs_store_rewrite_add(&step->rewrites, row->position, gs_slice_make(step->record.bytes, step->record.length));
    }
    return error != 0 ? error : step->rewrites.failed;
}

static int run_step(struct gs_store *store, void *context) {
    struct gs_subject_remover *remover = context;
    const struct gs_slice note = gs_slice_make(&remover->pass.cutoffs, sizeof remover->pass.cutoffs);
    struct step step = {.erased = remover->erased};
    step.first_damaged = remover->pass.awaits_repair ? NULL : &remover->pass.first_damaged;
    uint64_t last = 0;
    if (remover->pass.end == 0 && !remover->pass.is_forced) {
        (void)gs_notes_read(remover->notes_directory, note_name, &step.record); /* without it, the pass is repeated */
        remover->pass.is_active = gs_slice_compare(gs_slice_make(step.record.bytes, step.record.length), note) != 0;
    }
    remover->pass.end = remover->pass.end > 0 ? remover->pass.end : store->stored;
    int error = remover->pass.end == 0 ? GS_EBUSY : 0;
    if (error == 0 && remover->pass.is_active) {
        error = store->methods->inspect == NULL
                    ? 0
                    : store->methods->inspect(store, remover->pass.position, STEP_RECORDS, on_row, &step, &last);
        const bool is_last = last == remover->pass.position || last >= remover->pass.end;
        const struct gs_slice rewrites = gs_slice_make(step.rewrites.bytes, step.rewrites.length);
        error =
            error != 0 || (rewrites.length == 0 && !is_last) ? error : gs_store_rewrite_all(store, rewrites, is_last);
        const bool returns = error == 0 && is_last && !remover->pass.awaits_repair && remover->pass.first_damaged > 0;
        error = error == 0 && is_last && !returns ? gs_notes_put(remover->notes_directory, note_name, note) : error;
        remover->pass.position = returns ? remover->pass.first_damaged - 1 : error == 0 ? last : remover->pass.position;
        remover->pass.awaits_repair |= returns;
        remover->pass.is_active = error != 0 || !is_last || returns;
    }
    gs_buffer_close(&step.record);
    gs_buffer_close(&step.rewrites);
    /* GS_EBUSY: the step waits for the history index. */
    gs_job_health_report(GS_JOB_ID_SUBJECT_ERASURE, error != GS_EBUSY ? error : 0, gs_store_reason(store, error));
    return error;
}

static void on_step_done(void *context, int error) {
    struct gs_subject_remover *remover = context;
    if (remover->pass.is_active) {
        gs_background_request(&remover->job, error == 0 ? 0 : RETRY_MS);
    }
}

static int add_cutoff(void *sum, struct gs_slice id, gs_hlc cutoff) {
    (void)id;
    *(uint64_t *)sum += cutoff;
    return 0;
}

void gs_subject_remover_tick(struct gs_subject_remover *remover, struct gs_store_thread *store,
                             const struct gs_core *core) {
    if (remover->job.phase == GS_BACKGROUND_RUNNING) {
        return;
    }
    if (remover->pass.is_active ? remover->is_due && remover->pass.awaits_repair
                                : remover->is_due || remover->pass.cutoffs == 0) {
        const uint64_t before = remover->pass.cutoffs;
        remover->pass.cutoffs = remover->pass.position = remover->pass.end = remover->pass.first_damaged = 0;
        (void)gs_core_visit_erased_subjects(core, NULL, add_cutoff, &remover->pass.cutoffs);
        remover->pass.is_active |= remover->pass.cutoffs != before;
        remover->pass.awaits_repair = false;
        remover->pass.is_forced = remover->is_due;
        remover->is_due = false;
        if (remover->pass.is_active) {
            gs_background_request(&remover->job, DELAY_MS);
        }
    }
    (void)gs_store_thread_step(store, &remover->job, run_step, on_step_done, remover);
}
