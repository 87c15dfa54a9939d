/* Determines the time from the local wall clock, the peers' clocks and the log.
 *
 * Every ping carries the sender's wall clock (gossip/FORMAT.md). The *cluster time* is the median of the local clock
 * and those of all linked regions. If two halves disagree, each uses its own time. The cluster time decides three
 * things:
 * - The local clock is wrong if it differs by more than max_skew. The node then signs nothing, and rejects writes with
 *   GS_ECLOCK until the clock is right. A start waits up to GS_CLOCK_WAIT_MS for the peers' clocks.
 * - A batch is in the future if its timestamp is more than max_skew later. It is quarantined (held.c). It never
 *   advances the hybrid clock, even if it is applied later, so a wrong time does not spread.
 * - This incarnation is in the future if it wrote under a wrong clock that has since been corrected. Its timestamps
 *   cannot decrease, so a new incarnation begins, whose first batch depends on all events of the old one. That batch is
 *   signed under a correct clock, and so *endorses* the old batches: regions that quarantined them now apply them
 *   unchanged. Any other region that has applied them and then writes under a correct clock also endorses them.
 *
 * Idempotency keys expire by the timestamps of their events. If an isolated region wrote under a clock that was a day
 * behind, other regions may not recognize a retry of its requests. */
#ifndef GS_NODE_CORE_CLOCKS_H
#define GS_NODE_CORE_CLOCKS_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

enum {
    GS_CLOCK_WAIT_MS = 1000,
    GS_CLOCK_STEP_MS = 1000, /* a larger jump relative to the monotonic clock means that the wall clock was set */
    GS_CLOCK_SAMPLES = 4     /* the number of recent pings sampled on each link; the fastest one counts */
};

/* The clock samples received on one link. */
struct gs_clock_samples {
    int64_t ms[GS_CLOCK_SAMPLES]; /* a ring of the peer's wall clock minus the local monotonic clock at each ping */
    uint32_t count;               /* the total number of pings sampled */
};

/* The state of the clock that expiry and retention use (removal_time.h). Each `step_ms` field is an offset: the wall
 * clock minus the monotonic clock. */
struct gs_removal_time {
    uint64_t ms;
    int64_t accepted_step_ms;
    int64_t last_step_ms;
    uint64_t accept_mono_ms; /* when a jump of the wall clock is accepted even if no peer has confirmed it */
    bool started;
    bool is_single;    /* the cluster had no other region at startup */
    bool is_confirmed; /* another region, or an earlier run, has agreed with `accepted_step_ms` */
};

/* gs_clocks_stamp returns the timestamp to send in a ping. When the peer echoes it, gs_clocks_round_trip returns the
 * round-trip time in milliseconds, or 0 if `echo` is not such a timestamp. */
uint64_t gs_clocks_stamp(const struct gs_core *core);
uint64_t gs_clocks_round_trip(const struct gs_core *core, uint64_t echo);
/* Records a sample of the peer's wall clock from the timestamp in its ping. A malformed one gives no sample. */
void gs_clocks_hear(struct gs_core *core, struct gs_peer_state *peer, uint64_t stamp);
/* Updates the cluster time (the median of the regions' clocks) and the time used for expiry. Call at the beginning of
 * each step of the core. */
void gs_clocks_look(struct gs_core *core);

/* Returns the current time in milliseconds since 1970. This is the local wall clock, unless that differs by more than
 * max_skew from the median of the regions' clocks, which is then returned instead. */
uint64_t gs_clocks_now(const struct gs_core *core);
bool gs_clocks_are_off(const struct gs_core *core);
/* Returns how far the local clock is ahead of the median of the regions' clocks. If the regions are evenly split on the
 * time, it compares with the clock that differs most instead. */
int64_t gs_clocks_ahead_ms(const struct gs_core *core);
/* Returns the latest time that a majority of regions have reached in their signed batches, or 0 if no majority has
 * signed any. */
uint64_t gs_clocks_reached(const struct gs_core *core);
/* True if the time `ms` has certainly passed. It must be before the time used for expiry (removal_time.h), and other
 * regions must confirm it: by their clocks, or because most regions have signed a later batch. */
bool gs_clocks_have_passed(const struct gs_core *core, uint64_t ms);
/* True if a peer has agreed with the local wall clock since the machine booted, and the clock has not been set since
 * then. */
bool gs_clocks_are_steady(const struct gs_core *core);
/* True once startup can stop waiting for the peers' clock readings, because enough is known to check the local clock or
 * the wait has timed out. */
bool gs_clocks_are_known(const struct gs_core *core);
/* Advances the hybrid clock to the origin's newly applied batch, unless that batch's timestamp is in the future. */
void gs_clocks_observe(struct gs_core *core, struct gs_origin_state *origin);
/* Recomputes the hybrid logical clock from the applied events, at startup and when an incarnation begins. */
void gs_clocks_settle(struct gs_core *core);
/* True if this incarnation's timestamps are so far in the future that peers would quarantine its next batch, although a
 * peer confirms that the local wall clock is now correct. */
bool gs_clocks_life_is_ahead(const struct gs_core *core);
/* Begins a new incarnation if the current one has written future timestamps under a wrong clock, and all its events are
 * stored. Returns 0 or an error of gs_core_reincarnate. */
int gs_clocks_tick(struct gs_core *core, struct gs_update *update);

/* True if the batch's timestamp is acceptable. A future timestamp is acceptable only if an operator has released the
 * batch from quarantine, if a batch signed under a correct clock depends on it, or if an applied batch of its origin
 * was equally far ahead. */
bool gs_clocks_take(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head);
/* True if a waiting batch depends on the origin's event `seq`, and was signed under a correct clock. */
bool gs_clocks_is_endorsed(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq);

/* Sets the monotonic time until which startup waits for the peers' clock readings. */
void gs_clocks_wait_until(struct gs_core *core, uint64_t mono_ms);
/* Returns the monotonic time until which startup waits for the peers' clock readings. */
uint64_t gs_clocks_wait_deadline(const struct gs_core *core);
/* Sets the hybrid logical clock to the value in a checkpoint. */
void gs_clocks_restore(struct gs_core *core, gs_hlc hlc);
/* Resets the hybrid logical clock to `hlc`, its value before a dry run. */
void gs_clocks_end_dry_run(struct gs_core *core, gs_hlc hlc);
/* Advances the hybrid logical clock to the timestamp of this node's newest event. */
void gs_clocks_note_own_event(struct gs_core *core, gs_hlc hlc);
/* Returns the timestamp for this node's next event. */
gs_hlc gs_clocks_next_timestamp(const struct gs_core *core);
/* Returns the hybrid logical clock. */
gs_hlc gs_clocks_hlc(const struct gs_core *core);
/* Returns the wall clock minus the monotonic clock when a peer last confirmed this node's time, or 0. */
int64_t gs_clocks_confirmed_offset_ms(const struct gs_core *core);
/* Returns how far the median of the regions' clocks is ahead of this node's clock. */
int64_t gs_clocks_error_ms(const struct gs_core *core);
/* Returns the state of the clock that expiry and retention use. */
const struct gs_removal_time *gs_clocks_removal_time(const struct gs_core *core);

#endif
