/* How far a subscription has read in the log.
 *
 * A place in this region's log, and what the log held up to there: the last number of each origin. In another region,
 * where events lie in another order, the numbers tell which of them were read. As text it is a cursor like any other
 * (node/runtime/gateway/cursor.h). */
#ifndef GS_NODE_SUBSCRIPTIONS_REACH_H
#define GS_NODE_SUBSCRIPTIONS_REACH_H

#include "node/runtime/gateway/cursor.h"

/* Zero-initialise; gs_reach_close frees. */
struct gs_reach {
    uint64_t position;            /* the record to read next … */
    uint64_t event;               /* … and its event */
    struct gs_causal_head *heads; /* read so far, sorted by origin */
    uint32_t count, capacity;
    uint64_t gone; /* events that the log no longer had when their turn came, ever */
};

void gs_reach_close(struct gs_reach *reach);

/* The last event of the origin that was read, or 0. */
uint64_t gs_reach_seq(const struct gs_reach *reach, const gs_origin *origin);
/* Was this event read? */
bool gs_reach_has(const struct gs_reach *reach, const gs_origin *origin, uint64_t seq);
/* It has been, and so has every earlier one of its origin. GS_ENOMEM. */
int gs_reach_pass(struct gs_reach *reach, const gs_origin *origin, uint64_t seq);

bool gs_reach_is_cursor(struct gs_slice text);
/* Appends the cursor. */
void gs_reach_write(const struct gs_reach *reach, const struct gs_cursor_log *log, struct gs_buffer *out);

/* Moves to "start", "now" (behind all that is indexed) or a cursor of any region; nothing of `reach` counts any more.
 * "start" is where the log is whole from. GS_EINVAL (no cursor, or one behind the log's end),
 * GS_EIO, GS_ECORRUPT, GS_ENOMEM. */
int gs_reach_move(struct gs_reach *reach, struct gs_slice to, const struct gs_cursor_log *log,
                  struct gs_history_reader *reader);
/* The record to read next is missing: moves to the next one that is left. Records go by their types (base.h); those
 * that are skipped count in `gone` unless they surely had nothing of `types` (none: all). GS_ECORRUPT: none may be
 * missing there; GS_EIO, GS_ENOMEM. */
int gs_reach_skip_gone(struct gs_reach *reach, const struct gs_slice *types, uint32_t type_count,
                       struct gs_history_reader *reader);
/* Continues after event `seq` of the origin, and moves the position back if necessary. Other origins are unaffected.
 * Removed events count in `gone` as above. GS_EIO, GS_ECORRUPT, GS_ENOMEM. */
int gs_reach_resume(struct gs_reach *reach, const gs_origin *origin, uint64_t seq, const struct gs_slice *types,
                    uint32_t type_count, struct gs_history_reader *reader);

#endif
