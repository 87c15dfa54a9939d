/* The read position of a subscription.
 *
 * It consists of a position in this region's log and each origin's last sequence number up to there. Another region's
 * log has a different order, so that region uses the sequence numbers to determine which events were read. The text
 * form is an ordinary cursor (node/runtime/gateway/cursor.h). */
#ifndef GS_NODE_SUBSCRIPTIONS_REACH_H
#define GS_NODE_SUBSCRIPTIONS_REACH_H

#include "node/runtime/gateway/cursor.h"

struct gs_past;
struct gs_queue_settings;

/* A read position. Zero-initialize it, and free it with gs_reach_close. */
struct gs_reach {
    uint64_t position;            /* the record to read next */
    uint64_t event;               /* the index of the next event in the record at `position` */
    struct gs_causal_head *heads; /* each origin's last event that was read, sorted by origin */
    uint32_t count, capacity;
    uint64_t gap;  /* at most so many matching events are missing; unless 0, the subscription is stopped (losses.h) */
    uint64_t gone; /* the sum of the gaps that were accepted */
    uint64_t checked; /* the end of the log at the last gs_reach_check */
};

void gs_reach_close(struct gs_reach *reach);

/* The last event of the origin that was read, or 0. */
uint64_t gs_reach_seq(const struct gs_reach *reach, const gs_origin *origin);
/* Returns true if the event was read. */
bool gs_reach_has(const struct gs_reach *reach, const gs_origin *origin, uint64_t seq);
/* Marks the event and all earlier events of its origin as read. */
void gs_reach_pass(struct gs_reach *reach, const gs_origin *origin, uint64_t seq);

bool gs_reach_is_cursor(struct gs_slice text);
/* Appends the read position to `out` as a cursor. */
void gs_reach_write(const struct gs_reach *reach, const struct gs_cursor_log *log, struct gs_buffer *out);

/* Replaces the read position with "start", "now" or a cursor of any region. "start" is the position from which the log
 * is complete, and "now" follows the last indexed record. Returns GS_EINVAL if the cursor is malformed or beyond the
 * log's end; other errors are GS_EIO and GS_ECORRUPT. */
int gs_reach_move(struct gs_reach *reach, struct gs_slice to, const struct gs_cursor_log *log,
                  struct gs_history_reader *reader);
/* Compares the prefixes of the initial cursor with the log as their events arrive; call it before reading up to the
 * position `last`. An origin with another history resumes (gs_reach_resume) where the histories part. If that is
 * unknown, it resumes at its start, and the result is GS_EGONE. */
int gs_reach_check(struct gs_reach *reach, const struct gs_past *past, uint64_t last);
/* Advances the read position from a removed record to the next retained one. The skipped events are added to
 * reach->gap, unless the settings exclude their region, or they cannot have had one of its types: retention differs by
 * type (base.h). Returns GS_ECORRUPT if the log's base does not explain the missing record, or GS_EIO. */
int gs_reach_skip_removed(struct gs_reach *reach, const struct gs_queue_settings *settings, const struct gs_past *past);
/* Makes reading continue after event `seq` of the origin, and moves the log position back if necessary: to the start,
 * if the next event was removed. Other origins are unaffected. Returns 0, GS_EIO or GS_ECORRUPT. */
int gs_reach_resume(struct gs_reach *reach, const gs_origin *origin, uint64_t seq, struct gs_history_reader *reader);

#endif
