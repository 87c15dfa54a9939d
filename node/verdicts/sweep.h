/* The sweep iterates over all events of the log, ordered by timestamp and then by origin. This order is the same in
 * every region.
 *
 * Each origin's events are already in that order, so the sweep merges one cursor per origin and needs no queue, however
 * long regions were separated. It advances past an event only when no earlier event can still arrive. */
#ifndef GS_NODE_VERDICTS_SWEEP_H
#define GS_NODE_VERDICTS_SWEEP_H

#include "node/history/event_cursor.h"
#include "node/model/verdicts.h"

struct gs_sweep_cursor {
    gs_origin origin;
    uint64_t seq; /* The sequence number of the origin's last processed event. */
    /* The origin's events up to this sequence number were skipped. Validation assumes that every writer had applied
     * them. */
    uint64_t floor;
    struct gs_vector seen; /* The events of other origins that the last loaded batch depends on; owned. */
    /* An owned table that gives an upper bound on the sequence number of this origin's last processed event on an
     * aggregate. The bound is exact for recently changed aggregates. If the table is NULL, the bound is `seq`. */
    struct gs_sweep_bucket *latest;
    /* The origin's status, as the core reported it at the start of the current validation round. */
    const struct gs_verdict_origin *facts;
    struct gs_event_cursor events; /* It is at the origin's next event, if that is loaded. */
};

/* An iterator over the log's events in timestamp order. Zero it before use, and free it with gs_sweep_close. */
struct gs_sweep {
    struct gs_sweep_cursor *cursors; /* sorted by origin; owned */
    uint32_t count, capacity;
    gs_hlc clock; /* The latest timestamp of any processed event that changes an aggregate. */
    /* The timestamp up to which all events had arrived when the scan of the log first began, or 0 if none is known
     * yet. */
    gs_hlc began;
};

/* Both functions return the cursor of an origin. If there is none, gs_sweep_find returns NULL, while gs_sweep_obtain
 * adds one. */
struct gs_sweep_cursor *gs_sweep_find(const struct gs_sweep *sweep, const gs_origin *origin);
struct gs_sweep_cursor *gs_sweep_obtain(struct gs_sweep *sweep, const gs_origin *origin);
/* Begins a validation round by giving each origin's cursor its status from `command`, a completed GS_COMMAND_ORIGINS.
 * The command is borrowed until the next round. */
void gs_sweep_begin(struct gs_sweep *sweep, const struct gs_command *command);
/* Moves a cursor past the events up to `seq` without reading them. */
void gs_sweep_skip(struct gs_sweep_cursor *cursor, uint64_t seq);
/* Finds the next event in timestamp order, which stays valid until gs_sweep_pass. `*ret_next` is NULL if there is
 * none, or if an earlier event may still arrive. All events up to `final_clock` have arrived. Returns 0 or an error
 * from reading the log. */
int gs_sweep_peek(struct gs_sweep *sweep, const struct gs_past *past, gs_hlc final_clock,
                  const struct gs_event_cursor **ret_next);
/* Advances each origin's cursor for as long as its next event is in a corrupt log record. */
void gs_sweep_pass_damaged(struct gs_sweep *sweep, const struct gs_past *past);
void gs_sweep_pass(struct gs_sweep *sweep, const struct gs_event_cursor *next);
/* Returns the log position up to which all records are processed, but at most `limit`. Call gs_sweep_peek first. */
uint64_t gs_sweep_position(const struct gs_sweep *sweep, uint64_t limit);
/* Frees the loaded records. */
void gs_sweep_end(struct gs_sweep *sweep);

/* True if `writer`, the origin of the next event, may have written `change` without having applied all earlier events
 * on its aggregate. This quick test reads nothing from the log, and can give false positives. */
bool gs_sweep_may_be_overtaken(const struct gs_sweep *sweep, const gs_origin *writer,
                               const struct gs_event_change *change);
/* True if the history index proves that the writer of `change`, which is in the next event, had applied all events of
 * other origins on its aggregate. The test builds no state. After an error, the result is false. */
bool gs_sweep_has_seen_all(const struct gs_sweep *sweep, const struct gs_past *past,
                           const struct gs_event_change *change);
/* True if `writer`, the origin of the next event, wrote it without having applied all earlier events on an aggregate.
 * `earlier` is the aggregate's causal context after these events. Unlike gs_sweep_may_be_overtaken, this test is
 * exact. */
bool gs_sweep_is_overtaken(const struct gs_sweep *sweep, const gs_origin *writer, const struct gs_context *earlier);

/* Frees the contents of `sweep`, and leaves it empty and reusable. */
void gs_sweep_close(struct gs_sweep *sweep);

#endif
