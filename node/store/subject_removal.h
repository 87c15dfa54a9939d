/* Records in the set of erased subjects (erased.h) whose removal from this region's disk is complete. The job of
 * node/runtime/jobs/subject_remover.h reports that, also after each start. Any thread may call. */
#ifndef GS_NODE_STORE_SUBJECT_REMOVAL_H
#define GS_NODE_STORE_SUBJECT_REMOVAL_H

#include "node/store/erased.h"

enum gs_subject_erasure { GS_SUBJECT_NOT_ERASED, GS_SUBJECT_ERASURE_RUNNING, GS_SUBJECT_ERASURE_COMPLETED };

struct gs_subject_removal {
    gs_hlc cutoff;                    /* of the erasure that has been carried out */
    uint64_t events, erased, records; /* the events that it found, those that had data, and the latter's records */
};

/* Does nothing if the subject is not erased, or if the removal for that cutoff has been reported before. */
void gs_erased_report_removal(struct gs_erased *erased, struct gs_actor_id id, struct gs_subject_removal removal);
/* Returns the status of the subject's latest erasure. If it is completed, sets `*ret_removal`, which may be NULL. */
enum gs_subject_erasure gs_erased_subject_status(struct gs_erased *erased, struct gs_actor_id id,
                                                 struct gs_subject_removal *ret_removal);

#endif
