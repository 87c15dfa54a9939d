/* Removes the `data` and `metadata` of erased subjects' events from this region's log, so that one request erases a
 * subject in all regions.
 *
 * A pass scans the whole log in short steps on the store's thread. It follows a few seconds after an erasure arrives,
 * and after a start whose erasures differ from those that the last complete pass recorded in a local note. An event
 * that arrives after the erasure needs no pass, because the loop removes its data before the commit. A pass
 * skips damaged records, and then returns to the first one and waits for its repair. */
#ifndef GS_NODE_RUNTIME_JOBS_SUBJECT_REMOVER_H
#define GS_NODE_RUNTIME_JOBS_SUBJECT_REMOVER_H

#include "node/core/core.h"
#include "node/store/thread/store_thread.h"

/* The owner zeroes it, and sets the first two members, which are borrowed. It owns no memory. */
struct gs_subject_remover {
    struct gs_erased *erased;
    const char *notes_directory;
    bool is_due; /* an erasure may have arrived since the pass began; the owner sets it */
    struct gs_background job;
    struct { /* belongs to the store's thread during a step */
        bool is_active, is_forced, awaits_repair;
        uint64_t cutoffs;       /* the sum of all erasures' times, which identifies them in the note */
        uint64_t position, end; /* of the log; `end` is 0 before the first step */
        uint64_t first_damaged; /* a position, or 0 */
    } pass;
};

/* Begins a pass or its next step, if one is due. Call it several times a second. */
void gs_subject_remover_tick(struct gs_subject_remover *remover, struct gs_store_thread *store,
                             const struct gs_core *core);

#endif
