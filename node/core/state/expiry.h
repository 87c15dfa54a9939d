/* Aggregates that expire.
 *
 * The expiry time is part of the aggregate (include/globalstate/expiry.h), so every region that has received it knows
 * it, also after a restart. Three things follow from it:
 *
 * - From that time the aggregate is hidden (expiry_schedule.c): its cell is marked `expired`, it leaves lists and
 *   indexes, and its views say that it does not exist. Hiding is local and changes no state. It is undone when a
 *   postponement arrives, or when the clock turns out to be wrong.
 * - The region that set the time deletes the aggregate, by an event of type gs.expired (expiry.c). The others wait for
 *   that event, each some seconds longer than the one before it, and delete what is still there then. A region deletes
 *   at once when a client writes to the aggregate (node/core/write/write_expired.h). Concurrent deletions are harmless:
 *   each removes only what its region had applied.
 * - Writes that are concurrent with the deletion, and whose region knew the expiry time, are deleted too
 *   (expiry_races.h).
 *
 * Only the holder of a bounded counter's rights can spend them, so a deletion may leave rights of other regions behind.
 * The aggregate stays hidden while nothing else is left. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_H
#define GS_NODE_CORE_STATE_EXPIRY_H

#include "node/base/table.h"

#include <stdbool.h>
#include <stdint.h>

struct gs_aggregate;
struct gs_cell;
struct gs_core;
struct gs_expiry;
struct gs_tombstone;
struct gs_update;

enum {
    /* How much longer each successive region waits before it deletes. It is less if the allowed clock skew is below 32
     * s. */
    GS_EXPIRY_SLOT_MS = 2000,
    GS_EXPIRY_HIDE_PER_STEP = 1024 /* the limit of aggregates hidden in one step, unless it serves a list */
};

struct gs_due {
    uint64_t ms; /* the due time, in milliseconds since 1970 */
    struct gs_cell *cell;
};

struct gs_expiry_heap {
    struct gs_due *items; /* owned; the earliest first */
    uint32_t count, capacity;
};

/* Recent deletions of expired aggregates (expiry_races.c). */
struct gs_tombstones {
    struct gs_table table;
    struct gs_tombstone *oldest, *newest; /* owned */
    struct gs_tombstone *queued;          /* the tombstones that have late writes to delete */
    uint64_t prune_mono_ms;
};

/* expiry_schedule.c */
/* The one place that decides whether a time has passed for expiry. It goes by peers/removal_time.h, as the heaps do. */
bool gs_expiry_has_passed(const struct gs_core *core, uint64_t at_ms);
/* The expiry of a cell that is in memory; false if it has none. A time without an aggregate is due at once. */
bool gs_expiry_find(const struct gs_cell *cell, struct gs_expiry *ret_expiry);
/* Returns the expiry time of a cell in memory, or 0 if it never expires. */
uint64_t gs_expiry_at(const struct gs_cell *cell);
/* An aggregate has changed: it is scheduled again, and is no longer hidden unless it is still expired. The caller
 * updates lists and indexes. 0 or GS_ENOMEM, as all functions of this file that return an int. */
int gs_expiry_follow(struct gs_core *core, struct gs_cell *cell);
/* The same for a hidden aggregate that has not changed, with lists and indexes: the clock may have changed. */
int gs_expiry_review(struct gs_core *core, struct gs_cell *cell);
/* Schedules the cell: a visible one is hidden at `at_ms`, a hidden one is considered for deletion then. */
int gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms);
/* Takes the cell out of the schedule. */
void gs_expiry_unschedule(struct gs_core *core, struct gs_cell *cell);
/* Hides up to `limit` aggregates whose time has passed, or shows them again if it has not after all. */
int gs_expiry_advance(struct gs_core *core, uint32_t limit);
/* Hides this aggregate if its time has passed. `cell` may be NULL, or not in memory. */
int gs_expiry_check(struct gs_core *core, struct gs_cell *cell);
/* A gs.expired event was applied: hides the aggregate if only rights of bounded counters are left of it. */
int gs_expiry_hide_rights(struct gs_core *core, struct gs_cell *cell);
/* True if an aggregate may be hidden or due; false makes gs_expiry_check unnecessary. */
bool gs_expiry_any(const struct gs_core *core);

/* expiry.c */
/* Delays deletions after a start, so that peers have time to deliver postponements. */
void gs_expiry_start(struct gs_core *core);
/* True shortly after a start, until this node has applied what its peers have: a postponement may be on its way. */
bool gs_expiry_awaits_peers(const struct gs_core *core);
/* False while this node writes no events. */
bool gs_expiry_may_delete(const struct gs_core *core);
/* Deletes an aggregate that is in memory by a gs.expired event; with `base` (borrowed, and changed), only what that
 * state holds. 0; GS_EBUSY: call again when the open group is stored; GS_EINVAL: the state does not allow it; else a
 * failure of the core. */
int gs_expiry_delete(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *base);
/* Deletes the aggregates that are due. Returns 0 or a failure of the core. */
int gs_expiry_tick(struct gs_core *core, struct gs_update *update);
/* Returns the monotonic time of the next expiry work, or UINT64_MAX if there is none. */
uint64_t gs_expiry_deadline(const struct gs_core *core);
void gs_expiry_close(struct gs_core *core);

#endif
