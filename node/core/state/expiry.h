/* Aggregates that expire. An aggregate that was renewed in time is never destroyed, unless a write reuses its id.
 *
 * The expiry time is part of the aggregate (include/globalstate/expiry.h). An expiry has three stages:
 *
 * 1. At that time, a region *hides* the aggregate (expiry_schedule.c): its cell is marked `expired`, it leaves lists
 * and indexes, and its views say that it does not exist. Hiding is local and changes no state.
 * 2. The region that set the time *announces* the expiry (expiry.c). The others wait for that event, each some seconds
 *    longer than the one before it. The announcement waits for timers that were due earlier (timers/tickets.h). It
 *    hides the aggregate whatever a region's clock says, so no region that has it accepts a renewal. A concurrent
 *    renewal makes it void.
 * 3. A region *deletes* the aggregate when every member has acknowledged all of its events (expiry_acks.h). Every
 *    renewal has then arrived.
 *
 * A home or the only region has every renewal, and skips the announcement. A key without events is not awaited, so a
 * region that has never started delays nothing. A write that reuses the id deletes the aggregate early
 * (write/write_expired.h), and expiry_races.h handles the writes that are concurrent with an early deletion.
 *
 * Only the holder of a bounded counter's rights can spend them, so a deletion may leave rights of other regions behind.
 * The aggregate stays hidden while nothing else is left, and cannot be created again until then. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_H
#define GS_NODE_CORE_STATE_EXPIRY_H

#include "node/base/table.h"

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

#define GS_NOTE_REMAINS "expired-rights" /* the states in this region's snapshot that are the remains of an expiry */
/* The expiry times that this region knew when it returned from a suspension. */
#define GS_NOTE_EXPIRING "expiring-cut"

struct gs_aggregate;
struct gs_cell;
struct gs_core;
struct gs_delta;
struct gs_expiry;
struct gs_tombstone;
struct gs_update;

enum {
    /* Regions try to delete an expired aggregate one after another, at this interval. The interval is shorter if the
     * allowed clock skew is below 32 s. */
    GS_EXPIRY_SLOT_MS = 2000,
    /* The most expired aggregates that one step of the core hides, unless the step serves a list request. */
    GS_EXPIRY_HIDE_PER_STEP = 1024
};

struct gs_due {
    uint64_t ms; /* the due time, in milliseconds since 1970 */
    struct gs_cell *cell;
};

struct gs_expiry_heap {
    struct gs_due *items; /* owned; the earliest first */
    uint32_t count, capacity;
};

/* Recent deletions of expired aggregates (expiry_tombstones.h). */
struct gs_tombstones {
    struct gs_table table;
    struct gs_tombstone *oldest, *newest; /* owned */
    struct gs_tombstone *queued;          /* the tombstones of aggregates with concurrent writes still to be deleted */
    struct gs_tombstone *waiting;         /* those with late grants that no keeper has spent yet */
    uint64_t prune_mono_ms, retry_mono_ms;
    bool is_saved, has_changed; /* the metadata file exists, and may be outdated */
    struct gs_buffer recovered; /* owned; its contents, until they are restored */
};

/* The following functions schedule expiry and hide expired aggregates (expiry_schedule.c). */
/* True if the expiry time `at_ms` has passed; always false during recovery. All expiry decisions use this function.
 * Like the expiry schedule, it uses the clock of peers/removal_time.h, which guards against a wrong wall clock. */
bool gs_expiry_has_passed(const struct gs_core *core, uint64_t at_ms);
/* True if the delta sets or cancels the expiry time, other than by a deletion. */
bool gs_expiry_renews(const struct gs_delta *delta);
/* Gets the expiry time of an aggregate in memory, or returns false if it has none. If the aggregate was deleted and
 * only its expiry time remains, the reported time is already due. */
bool gs_expiry_find(const struct gs_cell *cell, struct gs_expiry *ret_expiry);
/* Returns the expiry time of an aggregate in memory, or 0 if it never expires. After an announcement it returns 1, a
 * time that every clock has passed. */
uint64_t gs_expiry_at(const struct gs_cell *cell);
/* Returns the expiry time of an aggregate that may be evicted, or 0 if it has none or is hidden already. */
uint64_t gs_expiry_upcoming_ms(const struct gs_core *core, const struct gs_cell *cell);
/* Reschedules the expiry of an aggregate that has changed, and makes it visible again if it is no longer expired. The
 * caller updates lists and indexes. Returns 0 or GS_ENOMEM, like all int functions of expiry_schedule.c. */
int gs_expiry_follow(struct gs_core *core, struct gs_cell *cell);
/* Rechecks an aggregate that is hidden as expired, because the clock may have been corrected. If it is no longer
 * expired, makes it visible again, also in lists and indexes. */
int gs_expiry_review(struct gs_core *core, struct gs_cell *cell);
/* Schedules the next stage of the aggregate's expiry for `at_ms`. At that time, a visible aggregate is hidden from
 * clients, and an already hidden one is considered for deletion. */
int gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms);
/* Leaves a hidden aggregate in memory unvisited until every member has acknowledged its events. */
int gs_expiry_await_acks(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry);
/* Schedules up to `limit` aggregates for which that wait has ended. */
int gs_expiry_release(struct gs_core *core, uint32_t limit);
/* Removes the aggregate from the expiry schedule, if it is scheduled. */
void gs_expiry_unschedule(struct gs_core *core, struct gs_cell *cell);
/* Hides up to `limit` expired aggregates from clients. If the clock has gone back, also makes aggregates visible again
 * that were hidden too early. */
int gs_expiry_advance(struct gs_core *core, uint32_t limit);
/* Hides the aggregate from clients if its expiry time has passed. `cell` may be NULL, and its state need not be in
 * memory. */
int gs_expiry_check(struct gs_core *core, struct gs_cell *cell);
/* Hides the aggregate from clients if only unspent rights of bounded counters remain in it. Call it after applying the
 * gs.expired event that deletes the aggregate, or restoring such a state, which need not be in memory. */
int gs_expiry_hide_rights(struct gs_core *core, struct gs_cell *cell);
/* True if any aggregate is hidden as expired, or is due to be hidden. Otherwise callers can skip gs_expiry_check. */
bool gs_expiry_any(const struct gs_core *core);

/* These write, read and search GS_NOTE_REMAINS if `remains` is true, and otherwise GS_NOTE_EXPIRING (expiry_list.c).
 * The search returns the expiry time, 0 if it has passed or is unknown, or UINT64_MAX if there is no entry. */
void gs_expiry_list_write(const struct gs_core *core, bool remains, struct gs_buffer *out);
int gs_expiry_list_save(struct gs_core *core, struct gs_update *update); /* the latter; 0 or GS_ENOMEM */
int gs_expiry_list_review(struct gs_core *core); /* removes it unless a merge is pending; 0 or GS_ENOMEM */
int gs_expiry_list_recover(struct gs_core *core, const char *name, struct gs_slice bytes); /* as gs_core_note */
uint64_t gs_expiry_list_find(const struct gs_core *core, const struct gs_cell *cell, bool remains);
/* False if the other regions may have deleted without announcements during this region's suspension. */
bool gs_expiry_list_has_announcements(const struct gs_core *core);
/* True if the region that gave this region its snapshot knew that a write had reused the aggregate's id. */
bool gs_expiry_list_is_replaced(const struct gs_core *core, const struct gs_cell *cell);

/* The following functions announce and delete expired aggregates (expiry.c). */
/* True if aggregates of the type can be renewed in other regions. */
bool gs_expiry_needs_acks(const struct gs_core *core, struct gs_slice type);
/* Delays the deletion of expired aggregates after startup, so that peers can first deliver writes that postpone an
 * expiry. */
void gs_expiry_start(struct gs_core *core);
/* True in the first seconds after startup, until this node has applied its peers' events. One of them might postpone an
 * aggregate's expiry. */
bool gs_expiry_awaits_peers(const struct gs_core *core);
/* Announces the expiry of a hidden aggregate in memory. Returns 0, GS_EBUSY (call again after the next commit),
 * GS_EINVAL if the state does not allow the event, or a fatal error. The next two functions return the same. */
int gs_expiry_announce(struct gs_core *core, struct gs_cell *cell);
/* Deletes a hidden aggregate in memory. `is_early` says that a renewal may still arrive after its announcement. */
int gs_expiry_delete(struct gs_core *core, struct gs_cell *cell, bool is_early);
/* Deletes what another deletion has missed: the data that `late` contains, which is borrowed and is modified, or for
 * NULL the whole aggregate. */
int gs_expiry_delete_late(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *late, bool is_silent);
/* Tells the other regions whether this region's merge is paused. Call it in each step, and when the merge pauses.
 * Returns 0 or a fatal error. */
int gs_expiry_declare_merge(struct gs_core *core);
/* Announces or deletes a limited number of the expired aggregates that are due. Returns 0 or a fatal error. */
int gs_expiry_tick(struct gs_core *core, struct gs_update *update);
/* Ends the pauses before the next deletion. Returns the wall time of the next expiry work, or UINT64_MAX. A deletion
 * that waits for a timer does not count. */
uint64_t gs_expiry_hasten(struct gs_core *core);
/* Returns the monotonic time of the next expiry work, or UINT64_MAX if there is none. */
uint64_t gs_expiry_deadline(const struct gs_core *core);
void gs_expiry_close(struct gs_core *core);

#endif
