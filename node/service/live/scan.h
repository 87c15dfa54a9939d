/* Finds the next change in the log that a live query must send. This header is private to its folder. */
#ifndef GS_NODE_STREAM_SCAN_H
#define GS_NODE_STREAM_SCAN_H

#include "node/service/live/hub.h"

/* Set the first three members; the others start at zero. */
struct gs_scan {
    struct gs_hub *hub;
    struct gs_live_query *query;
    struct gs_live_progress *progress; /* the live query's progress, or a copy for looking ahead */
    uint64_t work;                     /* the work done so far, which is limited because other clients are waiting */
    const struct gs_journal_record *record; /* where the scan stopped; borrowed until the journal is used again */
    const struct gs_journal_change *change;
};

/* Advances to the next change that must be sent. Returns 1 and sets `record` and `change`, or returns 0 at the hub's
 * head. Other results are GS_EBUSY if the scan has reached its work limit, GS_EGONE if required records were removed,
 * GS_ENOMEM and the errors of the store. */
int gs_scan_next(struct gs_scan *scan);

/* Makes `record` and `change` valid again after the journal was used. */
int gs_scan_reload(struct gs_scan *scan);

/* The newest version of an aggregate that the log can describe now. */
int gs_scan_newest(struct gs_scan *scan, const struct gs_journal_change *change, uint64_t *ret_version);

/* Returns the position up to which retention may have removed events of the live query's types. */
uint64_t gs_scan_floor(const struct gs_hub *hub, const struct gs_live_query *query);

#endif
