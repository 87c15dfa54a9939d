/* Finds the log records that hold values of erased aggregates, and builds replacement records without those values
 * (gossip/sealed.h).
 *
 * The history index lists most of the records. Those of all aggregates are read together in log order, so that a
 * segment is rewritten once for all of them. The index lacks a record that is retained only for another aggregate type,
 * and the records of a month whose partition an operator has dropped. If an aggregate's index entries have a gap, the
 * log before the gap's end is scanned as well. */
#ifndef GS_NODE_HISTORY_REMOVAL_H
#define GS_NODE_HISTORY_REMOVAL_H

#include "gossip/sealed.h"
#include "node/model/erasure.h"
#include "node/store/history.h"
#include "node/store/removal.h"

enum { GS_REMOVAL_AGGREGATES_MAX = 32, GS_REMOVAL_ENTRIES_AT_ONCE = 64 };

/* The progress in one aggregate's index entries. */
struct gs_removal_cursor {
    uint64_t version;                               /* of the last entry that was read */
    uint64_t positions[GS_REMOVAL_ENTRIES_AT_ONCE]; /* the records from `next` to `count` are still to be read */
    uint32_t next, count;
    bool is_done;
};

/* The progress of a search for log records with erased values. Zero-initialize it. To retry steps, continue from a copy
 * that was made before them. */
struct gs_removal_walk {
    struct gs_removal_cursor cursors[GS_REMOVAL_AGGREGATES_MAX];
    uint64_t scan_until; /* records before this position may be missing in the index */
    uint32_t origin;     /* the number of origins whose records were scanned */
    /* The number of origins at the log's truncation point. If it changes, the scan of the origins restarts. */
    uint32_t origin_count;
    uint64_t seq;      /* the last scanned event of the origin that is being scanned */
    uint32_t unsealed; /* Bit i is set if the log has signed values of the aggregate i, which cannot be removed. */
    bool is_done;
};

/* Continues the search for log records with values of the erased aggregates in `states`, and appends copies without
 * those values to `rewrites` (node/store/log/rewrite.h). It also appends each record with their unsealed values,
 * because its derived rows must lose them. `count` is at most 32. A step ends after 32 records, or once it has reached
 * 128 KiB. It may append nothing although the search is not done. `removals[i]` is the proof of erasure for
 * `states[i]`. The reader's index must include the versions in `states`. Returns 0, GS_ECORRUPT or an error of the
 * reader. */
int gs_removal_walk_step(struct gs_removal_walk *walk, struct gs_history_reader *reader,
                         const struct gs_erased_state *states, const struct gs_removal *removals, uint32_t count,
                         struct gs_buffer *rewrites);

/* Returns the aggregate whose checkpointed state is marked when the removal is complete. That is the erased aggregate
 * itself, or the gs.erasure record of a foreign one, whose id is written to `id`. */
struct gs_erased_state gs_removal_marker(const struct gs_erased_state *state, char id[GS_ERASURE_ID_SIZE]);

/* The erased aggregates whose values are being removed from the log. It is the context for gs_removal_list_find, which
 * serves as the callback gs_strip.find. */
struct gs_removal_list {
    const struct gs_removal *removals;
    uint32_t count;
};
const struct gs_removal *gs_removal_list_find(void *list, const struct gs_event_change *change);

#endif
