/* Aggregates that end: who deletes them, and when.
 *
 * The moment is part of the aggregate (include/globalstate/expiry.h), so every region that has heard of it knows it,
 * also after a start. When it has come, the region that set it deletes the aggregate, by an event of type gs.expired.
 * The others wait for that event, each some seconds longer than the one before it, and delete what is still there then:
 * two that do so at once have deleted it once. It is a deletion like any other: what somebody has written beside it
 * stays, and a moment that was set beside it goes when it is all that is left.
 *
 * They are in a heap by when we have to look at them next: nothing is done for the others. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_H
#define GS_NODE_CORE_STATE_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

struct gs_cell;
struct gs_core;

enum { GS_EXPIRY_TURN_MS = 2000 /* that the next region waits; less where clocks may differ by less than 32 s */ };

struct gs_due {
    uint64_t ms; /* since 1970 */
    struct gs_cell *cell;
};

struct gs_expiries {
    struct gs_due *heap; /* owned; the earliest first */
    uint32_t count, capacity;
    uint64_t not_before_mono_ms; /* what was due could not be deleted */
};

/* An aggregate has changed. 0 or GS_ENOMEM. */
int gs_expiry_follow(struct gs_core *core, struct gs_cell *cell);
/* When the cell's aggregate ends, 0: never; and one that is not in memory ends then. 0 or GS_ENOMEM. */
uint64_t gs_expiry_at(const struct gs_cell *cell);
int gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms);
/* The cell is about to go. */
void gs_expiry_forget(struct gs_core *core, struct gs_cell *cell);
/* The core starts: what is due waits until others had time to tell of later moments. */
void gs_expiry_start(struct gs_core *core);
/* Deletes what is due. 0 or a failure of the core. */
int gs_expiry_tick(struct gs_core *core);
/* When something is due, monotonic; UINT64_MAX: nothing is. */
uint64_t gs_expiry_deadline(const struct gs_core *core);
void gs_expiry_close(struct gs_core *core);

#endif
