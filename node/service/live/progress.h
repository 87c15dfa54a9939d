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
    uint64_t passed; /* the origin's events up to this sequence number were sent or skipped */
    uint32_t parts;  /* the number of changes of event `passed` + 1 that were sent or skipped */
    /* the origin's first event that counts as sent or skipped in the log range being merged (the merge window), or 0 */
    uint64_t first;
    uint64_t limit;                /* the origin's last event in the log range being merged (the merge window) */
    uint32_t prefix, limit_prefix; /* gs_cursor_prefix for the events `passed` and `limit` */
};

/* How far a live query has advanced through the log. Zero-initialize it, and free it with gs_live_progress_close. */
struct gs_live_progress {
    uint64_t position;                  /* the position of the next log record */
    uint32_t event;                     /* the number of sent or skipped events in the record at `position` */
    uint32_t index;                     /* the number of sent or skipped changes in the record at `position` */
    struct gs_origin_progress *origins; /* owned */
    uint32_t origin_count, origin_capacity;
    uint64_t skip_at; /* the log position at which a scan next tries to skip irrelevant records by using the index */
    /* the first record after the log range whose changes are being merged (the merge window), or 0 if there is none */
    uint64_t window_end;
    uint32_t window; /* the number of the latest merge window (a log range whose changes are merged), starting at 1 */
    bool inherited;  /* the log range being merged (the merge window) comes from the cursor of an earlier connection */
};

void gs_live_progress_close(struct gs_live_progress *progress);
/* Copies `progress` to `ret_copy`, which the caller must close. */
void gs_live_progress_copy(const struct gs_live_progress *progress, struct gs_live_progress *ret_copy);

/* Returns the origin's entry, which is added if necessary. The pointer is valid until another entry is added. */
struct gs_origin_progress *gs_live_progress_add(struct gs_live_progress *progress, const gs_origin *origin);
/* Returns NULL if the origin has no entry. */
const struct gs_origin_progress *gs_live_progress_find(const struct gs_live_progress *progress,
                                                       const gs_origin *origin);

/* Returns true if the live query has already sent or skipped the change, in this region or in the region whose cursor
 * it resumed from. */
bool gs_live_progress_has(const struct gs_live_progress *progress, const struct gs_journal_record *record,
                          const struct gs_journal_change *change);
/* Marks the changes of `record` before `index` as sent or skipped. `record` must be the one at progress->position. If
 * no change remains, the progress moves to the next record. */
void gs_live_progress_pass(struct gs_live_progress *progress, const struct gs_journal_record *record, uint32_t index);
/* Marks each origin's events up to its head as sent or skipped. */
void gs_live_progress_pass_heads(struct gs_live_progress *progress, const struct gs_causal_head *heads, uint32_t count);
/* Advances the progress to the beginning of the log record at `position`. */
void gs_live_progress_skip(struct gs_live_progress *progress, uint64_t position);

/* Opens a merge window: a range of the log in which an aggregate's changes are sent as one. The range ends before the
 * record `end`, and `heads` has each origin's last event up to there. */
void gs_live_progress_open_window(struct gs_live_progress *progress, uint64_t end, const struct gs_causal_head *heads,
                                  uint32_t head_count);
/* Moves the start of the open merge window (the log range whose changes are merged) to the current position. A resumed
 * query then does not assume that the changes sent so far covered the rest of the range. */
void gs_live_progress_restart_window(struct gs_live_progress *progress);

#endif
