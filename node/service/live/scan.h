/* Finds the next change in the log that a live query must send. This header is private to its folder. */
#ifndef GS_NODE_STREAM_SCAN_H
#define GS_NODE_STREAM_SCAN_H

#include "node/service/live/hub.h"

/* A search of the log for a live query's next change. Set the first three members, and zero the others. */
struct gs_scan {
    struct gs_hub *hub;
    struct gs_live_query *query;
    struct gs_live_progress *progress; /* the live query's progress, or a copy for looking ahead */
    uint64_t work;                     /* the work done so far, which is limited because other clients are waiting */
    /* the record at which the scan stopped; valid until the record cache (hub->caches.journal) is used again */
    const struct gs_journal_record *record;
    const struct gs_journal_change *change;
};

/* Advances to the next change that the live query must send. Returns 1 and sets `record` and `change`, or returns 0 at
 * the end of the records read so far. Other results are GS_EBUSY if the scan has reached its work limit or must wait
 * for the log's index, GS_EGONE if required records were removed, and the errors of the store. */
int gs_scan_next(struct gs_scan *scan);

/* Reloads scan->record and scan->change, which any other use of the record cache (hub->caches.journal) can invalidate.
 */
int gs_scan_reload(struct gs_scan *scan);

/* Call this for each change that is to be sent. Once lookups in the store would cost more than a scan, it indexes the
 * backlog (backlog.h), and reloads the change. Returns 0, GS_EBUSY at the work limit, or an error of gs_scan_reload. */
int gs_scan_index(struct gs_scan *scan);

/* Finds the newest version of the changed aggregate whose event can already be read from the log. Returns 0, GS_EGONE
 * if the log's index no longer has the change, or an error of the store. */
int gs_scan_newest(struct gs_scan *scan, const struct gs_journal_change *change, uint64_t *ret_version);

/* Returns the position up to which retention may have removed events of the live query's types. */
uint64_t gs_scan_floor(const struct gs_hub *hub, const struct gs_live_query *query);

#endif
