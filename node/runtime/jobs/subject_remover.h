/* Removes erased subjects from this region's disk, so that one request erases a subject in all regions.
 *
 * A pass (node/history/subject_pass.h) runs on the store's thread after a start, and after an erasure has arrived. An
 * event that arrives after the erasure needs no pass, because the loop removes its data before the commit. */
#ifndef GS_NODE_RUNTIME_JOBS_SUBJECT_REMOVER_H
#define GS_NODE_RUNTIME_JOBS_SUBJECT_REMOVER_H

#include "node/core/core.h"
#include "node/history/subject_pass.h"
#include "node/store/thread/store_thread.h"

/* The owner zeroes it, and sets the borrowed members of `pass`. */
struct gs_subject_remover {
    bool is_due; /* an erasure may have arrived since the pass began; the owner sets it */
    struct gs_background job;
    struct gs_subject_pass pass; /* belongs to the store's thread during a step, like `saved_ms` */
    uint64_t saved_ms;
};

/* Begins a pass or its next step, if one is due. Call it several times a second. */
void gs_subject_remover_tick(struct gs_subject_remover *remover, struct gs_store_thread *store,
                             const struct gs_core *core);
/* Frees the pass, and makes a new one due. Call it only while the store has no thread. */
void gs_subject_remover_reset(struct gs_subject_remover *remover);

#endif
