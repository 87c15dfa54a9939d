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
    bool untold;                  /* the last ping had no timestamp, because the peer runs an older version */
};

/* The state of removal_time.h. A step is the wall clock less the monotonic one. */
struct gs_removal_time {
    uint64_t ms;
    int64_t accepted_step_ms;
    int64_t last_step_ms;
    uint64_t accept_mono_ms; /* from then on the wall clock needs no confirmation */
    bool started;
    bool is_single;    /* the cluster had no other region at the start */
    bool is_confirmed; /* another region, or an earlier run, has agreed with `accepted_step_ms` */
};

/* These return the timestamp for a ping, and the round trip in milliseconds for its echo (0 if this node did not send
 * it). */
uint64_t gs_clocks_stamp(const struct gs_core *core);
uint64_t gs_clocks_round_trip(const struct gs_core *core, uint64_t echo);
/* Samples the clock in a peer's ping. The ping of an older version has no wall clock, and gives no sample. */
void gs_clocks_hear(struct gs_core *core, struct gs_peer_state *peer, uint64_t stamp);
/* Updates the cluster time at the beginning of each step. */
void gs_clocks_look(struct gs_core *core);

/* Returns the cluster time, in milliseconds since 1970. */
uint64_t gs_clocks_now(const struct gs_core *core);
bool gs_clocks_are_off(const struct gs_core *core);
/* Returns how far the local clock is ahead of the cluster time or, in a tie, of the clock that differs most from it. */
int64_t gs_clocks_ahead_ms(const struct gs_core *core);
/* Returns the latest time that a majority of regions have reached in their signed batches, or 0 if no majority has
 * signed any. */
uint64_t gs_clocks_reached(const struct gs_core *core);
/* True if `ms` is before the removal time (removal_time.h) and has certainly passed: a peer agrees with the local
 * clock, or most regions have signed a later batch. */
bool gs_clocks_have_passed(const struct gs_core *core, uint64_t ms);
/* True if peers have agreed with the local clock in this boot, and it has not been set since. */
bool gs_clocks_are_steady(const struct gs_core *core);
/* False while a start should wait for the clocks of others. */
bool gs_clocks_are_known(const struct gs_core *core);
/* Advances the hybrid clock to the origin's newly applied batch, unless that batch's timestamp is in the future. */
void gs_clocks_observe(struct gs_core *core, struct gs_origin_state *origin);
/* Recomputes the hybrid clock from the applied events, at a start and when an incarnation begins. */
void gs_clocks_settle(struct gs_core *core);
/* True if peers would quarantine this incarnation's next batch for its timestamp, and a peer agrees with the local
 * clock. */
bool gs_clocks_life_is_ahead(const struct gs_core *core);
/* Begins a new incarnation if the current one is in the future and all its events are stored. Returns 0 or a failure of
 * the core. */
int gs_clocks_tick(struct gs_core *core, struct gs_update *update);

/* True if the batch's timestamp is acceptable. A future timestamp is acceptable if an operator has released the batch,
 * if it is endorsed (see above), or if an applied batch of its origin was equally far ahead. */
bool gs_clocks_take(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head);
/* True if a waiting batch depends on the origin's event `seq`, and was signed under a correct clock. */
bool gs_clocks_is_endorsed(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq);

/* Sets the time until which a start waits for the peers' clocks. */
void gs_clocks_wait_until(struct gs_core *core, uint64_t mono_ms);
/* Returns that time. */
uint64_t gs_clocks_wait_deadline(const struct gs_core *core);
/* Sets the hybrid logical clock to the value in a checkpoint. */
void gs_clocks_restore(struct gs_core *core, gs_hlc hlc);
/* Returns the hybrid logical clock to its value before a dry run. */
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
