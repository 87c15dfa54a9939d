/* The progress of a live query through the log, in a form that is also valid in other regions.
 *
 * Progress is an offset in this region's log and, for each origin, the number of events that were passed. A change is
 * *passed* when it was sent, is covered by a merged change that was sent, or does not match the query.
 *
 * A merged change is sent at the aggregate's first unsent event and also covers later events, which a plain cursor
 * cannot express. A *merge window* records this in constant space. While a window is open, this invariant holds:
 *
 *     If the query merges an aggregate's changes, and one of its events was passed in the window, then the
 *     client has all of its events up to the window's limit.
 *
 * A resumed query therefore does not repeat the merged changes of the previous connection. */
#ifndef GS_NODE_STREAM_PROGRESS_H
#define GS_NODE_STREAM_PROGRESS_H

#include "node/runtime/gateway/causal_gate.h"
#include "node/service/live/journal.h"

struct gs_origin_progress {
    gs_origin origin;
    uint64_t passed; /* the origin's events up to this sequence number were passed */
    uint32_t parts;  /* the number of passed changes of the next event */
    uint64_t first;  /* the origin's first event that counts as passed in the window, or 0 */
    uint64_t limit;  /* the origin's last event in the window */
};

/* Zero-initialize this struct, and free it with gs_live_progress_close. */
struct gs_live_progress {
    uint64_t position;                  /* the position of the next record */
    uint32_t event;                     /* the number of passed events in that record */
    uint32_t index;                     /* the number of passed changes in that record */
    struct gs_origin_progress *origins; /* owned */
    uint32_t origin_count, origin_capacity;
    uint64_t skip_at;    /* a scan does not try to skip records before this one */
    uint64_t window_end; /* the first record after the merge window; 0: none is open */
    uint32_t window;     /* the number of the most recent window, starting at 1 */
    bool inherited;      /* an earlier connection opened the window */
};

void gs_live_progress_close(struct gs_live_progress *progress);
/* `ret_copy` is owned by the caller. Returns 0 or GS_ENOMEM. */
int gs_live_progress_copy(const struct gs_live_progress *progress, struct gs_live_progress *ret_copy);

/* The origin's entry, which is added if necessary; borrowed until the next one is added. Returns NULL when out of
 * memory. */
struct gs_origin_progress *gs_live_progress_add(struct gs_live_progress *progress, const gs_origin *origin);
/* Returns NULL if the origin has no entry. */
const struct gs_origin_progress *gs_live_progress_find(const struct gs_live_progress *progress,
                                                       const gs_origin *origin);

/* Returns true if the change was passed, here or in the region that issued the cursor. */
bool gs_live_progress_has(const struct gs_live_progress *progress, const struct gs_journal_record *record,
                          const struct gs_journal_change *change);
/* Passes the changes before `index` of the record at `position`; after the last one, moves to the next record. Returns
 * 0 or GS_ENOMEM. */
int gs_live_progress_pass(struct gs_live_progress *progress, const struct gs_journal_record *record, uint32_t index);
/* Moves to the beginning of a later record. */
void gs_live_progress_skip(struct gs_live_progress *progress, uint64_t position);

/* Opens a window over the records before `end`, which hold the events up to `heads`. Returns 0 or GS_ENOMEM. */
int gs_live_progress_open_window(struct gs_live_progress *progress, uint64_t end, const struct gs_causal_head *heads,
                                 uint32_t head_count);
/* Excludes the events passed so far from the merge window's invariant. */
void gs_live_progress_restart_window(struct gs_live_progress *progress);

#endif
