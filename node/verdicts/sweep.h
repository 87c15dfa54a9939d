/* The sweep: all events of the log in the order of their clocks, then origins, which is the same in every region.
 *
 * Each origin's events are already in that order, so the sweep merges one cursor per origin and needs no queue, however
 * long regions were separated. It passes an event only when no earlier one can arrive any more. */
#ifndef GS_NODE_VERDICTS_SWEEP_H
#define GS_NODE_VERDICTS_SWEEP_H

#include "node/history/past.h"
#include "node/model/verdicts.h"

struct gs_sweep_cursor {
    gs_origin origin;
    uint64_t seq;          /* The origin's last event that the sweep has passed. */
    uint64_t floor;        /* Events up to this one were skipped, and count as applied by every writer. */
    struct gs_vector seen; /* The events of other origins that the last loaded batch depends on; owned. */
    /* For each aggregate hash, an upper bound on the seq of the origin's passed events that changed such an aggregate.
     * The array is owned. If it is NULL, the bound is `seq`. */
    uint64_t *latest;
    const struct gs_verdict_origin *facts; /* The core's data on the origin for this round. */
    struct gs_past_record record;          /* The record with the origin's next event, if it is loaded. */
};

/* Zero-initialize this struct, and free it with gs_sweep_close. */
struct gs_sweep {
    struct gs_sweep_cursor *cursors; /* sorted by origin; owned */
    uint32_t count, capacity;
    gs_hlc clock; /* The greatest clock of a passed event that has changes. */
    gs_hlc began; /* the clock that was final when the sweep began; 0: none was yet */
};

/* An event with its record; borrowed from a cursor or from the caller. */
struct gs_logged_event {
    const struct gs_past_record *record;
    const struct gs_event *event;
};

/* The cursor of an origin, or NULL; gs_sweep_obtain adds one, and returns NULL only when out of memory. */
struct gs_sweep_cursor *gs_sweep_find(const struct gs_sweep *sweep, const gs_origin *origin);
struct gs_sweep_cursor *gs_sweep_obtain(struct gs_sweep *sweep, const gs_origin *origin);
/* Begins a round with the completed command, which is borrowed until the next round. Returns 0 or GS_ENOMEM. */
int gs_sweep_begin(struct gs_sweep *sweep, const struct gs_command *command);
/* Moves a cursor past the events up to `seq` without reading them. */
void gs_sweep_skip(struct gs_sweep_cursor *cursor, uint64_t seq);
/* The next event, valid until it is passed; `ret_next->event` is NULL if none is final. Errors of the reader. */
int gs_sweep_peek(struct gs_sweep *sweep, const struct gs_past *past, gs_hlc final_clock,
                  struct gs_logged_event *ret_next);
/* Moves each cursor past its next events as far as their records are damaged. */
void gs_sweep_pass_damaged(struct gs_sweep *sweep, const struct gs_past *past);
void gs_sweep_pass(struct gs_sweep *sweep, const struct gs_logged_event *next);
/* The last position up to which all records are passed, at most `limit`. After gs_sweep_peek. */
uint64_t gs_sweep_position(const struct gs_sweep *sweep, uint64_t limit);
/* Frees the loaded records. */
void gs_sweep_end(struct gs_sweep *sweep);

/* False if the writer of the next event had applied every earlier event on the aggregate of `change`. Reads nothing,
 * and may be true although it had. */
bool gs_sweep_may_be_overtaken(const struct gs_sweep *sweep, const gs_origin *writer,
                               const struct gs_event_change *change);
/* The exact form of gs_sweep_may_be_overtaken. `earlier` is the causal context after all earlier events. */
bool gs_sweep_is_overtaken(const struct gs_sweep *sweep, const gs_origin *writer, const struct gs_context *earlier);

/* Loads the record that holds an event into `record`. GS_EGONE, or errors of the reader. */
int gs_sweep_load(const struct gs_past *past, const gs_origin *origin, uint64_t seq, struct gs_past_record *record,
                  struct gs_logged_event *ret_event);
/* Leaves it empty and reusable. */
void gs_sweep_close(struct gs_sweep *sweep);

#endif
