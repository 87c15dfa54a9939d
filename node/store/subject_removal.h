/* Records in the set of erased subjects (erased.h) how far their removal from this region's disk has come. The job of
 * node/runtime/jobs/subject_remover.h reports that, also after each start. Any thread may call. */
#ifndef GS_NODE_STORE_SUBJECT_REMOVAL_H
#define GS_NODE_STORE_SUBJECT_REMOVAL_H

#include "node/store/erased.h"

enum gs_subject_erasure { GS_SUBJECT_NOT_ERASED, GS_SUBJECT_ERASURE_RUNNING, GS_SUBJECT_ERASURE_COMPLETED };

struct gs_subject_cutoff {
    struct gs_actor_id id;
    gs_hlc cutoff;
};

/* A later erasure of the subject begins with zeros. */
struct gs_subject_removal {
    gs_hlc audited, completed; /* the cutoff up to which the audit log is done, and everything is */
    gs_hlc old;                /* the cutoff if an earlier release completed the erasure, which then counts as none */
    uint64_t position, end;    /* of the log */
    uint64_t events, erased, records; /* the events that were found, those that had data, and the latter's records */
};

/* Adds the counts of `step`, and takes its other members if they are greater. */
void gs_erased_report_removal(struct gs_erased *erased, struct gs_actor_id id, struct gs_subject_removal step);
/* Returns the status of the subject's latest erasure. `ret_removal` may be NULL. */
enum gs_subject_erasure gs_erased_subject_status(struct gs_erased *erased, struct gs_actor_id id,
                                                 struct gs_subject_removal *ret_removal);

#endif
