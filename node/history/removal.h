/* Finds the records that hold values of erased aggregates, and makes their replacements (gossip/sealed.h).
 *
 * The history index lists most of them. It lacks a record that retention keeps for the sake of another type, and the
 * records of a month whose partition an operator has dropped. If an aggregate's index entries have such a gap, the log
 * before the gap's end is read as well. */
#ifndef GS_NODE_HISTORY_REMOVAL_H
#define GS_NODE_HISTORY_REMOVAL_H

#include "gossip/sealed.h"
#include "node/store/history.h"
#include "node/store/removal.h"

/* The progress of a walk. Zero-initialize it. A copy of it repeats the steps that followed. */
struct gs_removal_walk {
    uint32_t aggregate;    /* The aggregate whose index entries are being read. */
    uint64_t version;      /* its last entry that was read */
    uint64_t scan_until;   /* records before this position may be missing in the index */
    uint32_t origin;       /* the number of origins whose records were scanned */
    uint32_t origin_count; /* The number of origins in the log's base, which determines their order. */
    uint64_t seq;          /* the last scanned event of the next origin */
    bool is_done;
};

/* Appends the next replacements to `rewrites` (node/store/log/rewrite.h): at most 32 records, and at most one beyond
 * 128 KiB. There may be none although the walk is not done. `removals[i]` belongs to `states[i]`. The reader's index
 * must cover the states. Errors are those of the reader. */
int gs_removal_walk_step(struct gs_removal_walk *walk, struct gs_history_reader *reader,
                         const struct gs_erased_state *states, const struct gs_removal *removals, uint32_t count,
                         struct gs_buffer *rewrites);

/* Whether the store has removed the values of all indexed versions of an erased aggregate. Always true of a store that
 * is only in memory. Errors are those of the reader. */
int gs_removal_is_complete(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                           bool *ret_complete);

/* The aggregates of one removal, for gs_strip.find. */
struct gs_removal_list {
    const struct gs_removal *removals;
    uint32_t count;
};
const struct gs_removal *gs_removal_list_find(void *list, const struct gs_event_change *change);

#endif
