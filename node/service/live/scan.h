/* Finds the next change in the log that a subscription has to be sent. For this folder. */
#ifndef GS_NODE_STREAM_SCAN_H
#define GS_NODE_STREAM_SCAN_H

#include "node/service/live/hub.h"

/* Set the first three members; the others start at zero. */
struct gs_scan {
    struct gs_hub *hub;
    struct gs_subscription *subscription;
    struct gs_progress *progress;           /* the subscription's, or a copy of it to look ahead with */
    uint64_t work;                          /* done so far: one scan is bounded, because other clients wait */
    const struct gs_journal_record *record; /* where it stopped; borrowed until the journal is used again */
    const struct gs_journal_change *change;
};

/* Passes everything up to the next change that is due, and stops before it. 1: `record` and `change` name it; 0: the
 * end of what the hub has read is reached. GS_EBUSY: the scan has done its share of work; GS_EGONE: records that it
 * needs were removed; GS_ENOMEM and the errors of the store. */
int gs_scan_next(struct gs_scan *scan);

/* Makes `record` and `change` valid again after the journal was used. */
int gs_scan_reload(struct gs_scan *scan);

/* The newest version of an aggregate that the log can describe now. */
int gs_scan_newest(struct gs_scan *scan, const struct gs_journal_change *change, uint64_t *ret_version);

/* The position up to which events of the subscription's types may have been removed. */
uint64_t gs_scan_floor(const struct gs_hub *hub, const struct gs_subscription *subscription);

#endif
