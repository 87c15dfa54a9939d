/* Aggregates that expire. An expired aggregate is hidden at once. One region deletes it, with one gs.expired event,
 * when every acting member has acknowledged the expiry. Its id is not reused before that.
 *
 * The expiry time is part of the aggregate (include/globalstate/expiry.h). An expiry has three stages:
 *
 * 1. At that time, a region *hides* the aggregate (expiry_schedule.c): its cell is marked `expired`, it leaves lists
 *    and indexes, and its views say that it does not exist. Hiding is local and changes no state.
 * 2. The owner (expiry_acks.h) *announces* the expiry (expiry.c). Another region does so only for a write to the id
 *    (write/write_expired.h), or while the owner is unreachable. The announcement waits for timers that were due
 *    earlier (timers/tickets.h). It hides the aggregate whatever a region's clock says, so no region that has it
 *    accepts a renewal. A concurrent renewal makes it void.
 * 3. The owner *deletes* the aggregate when every acting member has acknowledged all of its events. Every renewal has
 *    then arrived, except those that a suspension has lost (merge/merge_plan.c).
 *
 * A home or the only acting member has every renewal, and skips the announcement.
 *
 * Only the holder of a bounded counter's rights can spend them, so a deletion may leave rights of other regions behind.
 * The aggregate stays hidden while nothing else is left, and cannot be created again until then. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_H
#define GS_NODE_CORE_STATE_EXPIRY_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

#define GS_NOTE_REMAINS "expired-rights" /* the states in this region's snapshot that are the remains of an expiry */
/* The expiry times that this region knew when it returned from a suspension, and the deletions that it has met since.
 */
#define GS_NOTE_EXPIRING "expiring-cut"

struct gs_batch_head;
struct gs_cell;
struct gs_core;
struct gs_delta;
struct gs_event;
struct gs_expiry;
struct gs_update;

enum {
    GS_EXPIRY_PATIENCE_MS = 2000, /* the time for which a region expects an announcement or a renewal of another */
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
void gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms);
/* Leaves a hidden aggregate in memory unvisited until this region owns it and has all acknowledgments. */
int gs_expiry_await_acks(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry);
/* Schedules up to `limit` aggregates for which that wait has ended. */
void gs_expiry_release(struct gs_core *core, uint32_t limit);
/* Returns the number of aggregates in that wait. */
uint32_t gs_expiry_waiting_count(const struct gs_core *core);
/* Removes the aggregate from the expiry schedule, if it is scheduled. */
void gs_expiry_unschedule(struct gs_core *core, struct gs_cell *cell);
/* Hides up to `limit` expired aggregates from clients. If the clock has gone back, also makes aggregates visible again
 * that were hidden too early. */
int gs_expiry_advance(struct gs_core *core, uint32_t limit);
/* Hides the aggregate from clients if its expiry time has passed. `cell` may be NULL, and its state need not be in
 * memory. */
void gs_expiry_check(struct gs_core *core, struct gs_cell *cell);
/* Hides the aggregate from clients if only unspent rights of bounded counters remain in it. Call it after applying the
 * gs.expired event that deletes the aggregate, or restoring such a state, which need not be in memory. */
void gs_expiry_hide_rights(struct gs_core *core, struct gs_cell *cell);
/* True if any aggregate is hidden as expired, or is due to be hidden. Otherwise callers can skip gs_expiry_check. */
bool gs_expiry_any(const struct gs_core *core);

/* These write, read and search GS_NOTE_REMAINS if `remains` is true, and otherwise GS_NOTE_EXPIRING (expiry_list.c).
 * The search returns the expiry time, 0 if it has passed or is unknown, or UINT64_MAX if there is no entry. */
void gs_expiry_list_write(const struct gs_core *core, bool remains, struct gs_buffer *out);
void gs_expiry_list_save(struct gs_core *core, struct gs_update *update); /* the latter */
void gs_expiry_list_review(struct gs_core *core);                         /* removes it unless a merge is pending */
int gs_expiry_list_recover(struct gs_core *core, const char *name, struct gs_slice bytes); /* as gs_core_note */
uint64_t gs_expiry_list_find(const struct gs_core *core, const struct gs_cell *cell, bool remains);
/* Call it for each applied event. It records that an expiry has deleted an aggregate whose lost writes are still to be
 * merged. The next function searches for that. */
void gs_expiry_list_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_event *event);
bool gs_expiry_list_is_deleted(const struct gs_core *core, const struct gs_cell *cell);
/* Saves those records. Call it with each checkpoint, because a start does not replay the events before it. */
void gs_expiry_list_keep(struct gs_core *core, struct gs_update *update);

/* Call it before a peer's batch is applied, with its aggregates in memory (expiry_apply.c). Returns 0, GS_EGAP if the
 * batch must wait (a retry is scheduled), or a fatal error. */
int gs_expiry_precede(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* Applies one change of a batch that was received from a peer or is replayed at startup. Returns 0 or
 * GS_ENOMEM. */
int gs_expiry_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                    const struct gs_event *event, const struct gs_delta *delta);

/* The following functions announce and delete expired aggregates (expiry.c). */
/* True if other acting members can renew aggregates of the type. */
bool gs_expiry_needs_acks(const struct gs_core *core, struct gs_slice type);
/* Delays announcements after startup, so that peers can first deliver writes that postpone an expiry. */
void gs_expiry_start(struct gs_core *core);
/* True in the first seconds after startup, until this node has applied its peers' events. One of them might postpone an
 * aggregate's expiry. */
bool gs_expiry_awaits_peers(const struct gs_core *core);
/* Announces the expiry of a hidden aggregate in memory. Returns 0, GS_EBUSY (call again after the next commit),
 * GS_EINVAL if the state does not allow the event, or a fatal error. The next two functions return the same. */
int gs_expiry_announce(struct gs_core *core, struct gs_cell *cell);
/* Deletes a hidden aggregate in memory. */
int gs_expiry_delete(struct gs_core *core, struct gs_cell *cell);
/* Deletes any aggregate in memory, with an event of this type. */
int gs_expiry_delete_as(struct gs_core *core, struct gs_cell *cell, const char *event_type);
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
