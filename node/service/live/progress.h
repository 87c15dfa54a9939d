/* How far a subscription has come through the log, in terms that other regions understand, too.
 *
 * Progress is an offset in this region's log and, for each origin, the number of events that were passed. A change is
 * passed when it was sent, is covered by a merged change that was sent, or does not concern the subscription.
 *
 * A merged change stands at the aggregate's first unsent event and covers later ones, which a plain cursor cannot
 * express. A *merge window* records it in constant space. While one is open, this holds:
 *
 *     If an aggregate has an event that was passed in the window, and is one that the subscription merges, then the
 *     client has all of its events up to the window's limit.
 *
 * So a resumed subscription does not repeat the merged changes of the connection before. */
#ifndef GS_NODE_STREAM_PROGRESS_H
#define GS_NODE_STREAM_PROGRESS_H

#include "node/runtime/gateway/causal_gate.h"
#include "node/service/live/journal.h"

struct gs_origin_progress {
    gs_origin origin;
    uint64_t passed; /* its events up to this one … */
    uint32_t parts;  /* … and so many changes of the next one */
    uint64_t first;  /* its first event that counts as passed in the window; 0: none yet */
    uint64_t limit;  /* its last event in the window */
};

/* Zero-initialise; gs_progress_close. */
struct gs_progress {
    uint64_t position;                  /* of the next record */
    uint32_t event;                     /* its events before this one are passed … */
    uint32_t index;                     /* … and so are its changes before this one */
    struct gs_origin_progress *origins; /* owned */
    uint32_t origin_count, origin_capacity;
    uint64_t skip_at;    /* a scan does not try to skip records before this one */
    uint64_t window_end; /* the first record after the merge window; 0: none is open */
    uint32_t window;     /* the number of the open window, from 1; else that of the last one */
    bool inherited;      /* an earlier connection opened the window */
};

void gs_progress_close(struct gs_progress *progress);
/* `ret_copy` is owned by the caller. GS_ENOMEM. */
int gs_progress_copy(const struct gs_progress *progress, struct gs_progress *ret_copy);

/* The origin's entry, which is added if necessary; borrowed until the next one is added. NULL when out of memory. */
struct gs_origin_progress *gs_progress_add(struct gs_progress *progress, const gs_origin *origin);
/* NULL: nothing of the origin is known. */
const struct gs_origin_progress *gs_progress_find(const struct gs_progress *progress, const gs_origin *origin);

/* True if the change was passed, here or in the region that issued the cursor. */
bool gs_progress_has(const struct gs_progress *progress, const struct gs_journal_record *record,
                     const struct gs_journal_change *change);
/* Passes the changes before `index` of the record at `position`; after the last one, moves to the next record.
 * GS_ENOMEM. */
int gs_progress_pass(struct gs_progress *progress, const struct gs_journal_record *record, uint32_t index);
/* Moves to the beginning of a later record. */
void gs_progress_skip(struct gs_progress *progress, uint64_t position);

/* Opens a window over the records before `end`, which hold the events up to `heads`. GS_ENOMEM. */
int gs_progress_open_window(struct gs_progress *progress, uint64_t end, const struct gs_causal_head *heads,
                            uint32_t head_count);
/* The window's promise no longer covers what was passed so far. */
void gs_progress_restart_window(struct gs_progress *progress);

#endif
