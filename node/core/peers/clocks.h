/* What time it is: by our own wall clock, by those of other regions, and by the log.
 *
 * Every ping tells the sender's wall clock (gossip/FORMAT.md). The time that counts is the median of ours and those of
 * all linked regions; where two halves contradict each other, each keeps its own. From it follows
 * - whether our clock is wrong: further than max_skew from that time. Then this node signs nothing: writes are refused
 *   with GS_ECLOCK until the clock is right. A start waits for the clocks of others, GS_CLOCK_WAIT_MS at most;
 * - what is ahead of its time: a batch stamped more than max_skew later. It is held (held.c), and it never moves the
 *   hybrid clock, not even when it is applied after all: so nobody carries a wrong time on;
 * - whether our own life is ahead of its time: it wrote under a wrong clock that is right now. Its stamps could only go
 *   on from there, so a new life begins, whose first batch depends on all that the old one wrote. That batch is signed
 *   under a right clock, and so its region stands by what it wrote before: who holds the old life's batches takes them
 *   then, as they are. The same holds for whoever else has taken them and goes on under a right clock.
 *
 * Idempotency keys are forgotten by the stamps of their events: of a region that wrote under a clock a day behind, and
 * could ask nobody, other regions may not know a request again. */
#ifndef GS_NODE_CORE_CLOCKS_H
#define GS_NODE_CORE_CLOCKS_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

enum {
    GS_CLOCK_WAIT_MS = 1000,
    GS_CLOCK_STEP_MS = 1000, /* our wall clock and the monotonic one part by more: it was set */
    GS_CLOCK_SAMPLES = 4     /* the newest pings of a link: the one that was fastest counts */
};

/* Of one link. */
struct gs_clock_heard {
    int64_t ms[GS_CLOCK_SAMPLES]; /* the peer's wall clock less our monotonic one, when the ping came; a ring */
    uint32_t count;               /* pings ever */
    bool untold;                  /* the newest ping told no time: an older version runs there */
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

/* What a ping carries, and its way back: the round trip in ms, 0 if the echo is none of ours. */
uint64_t gs_clocks_stamp(const struct gs_core *core);
uint64_t gs_clocks_round_trip(const struct gs_core *core, uint64_t echo);
/* A peer's ping has come; one without a wall clock (of an older version) says nothing. */
void gs_clocks_hear(struct gs_core *core, struct gs_peer_state *peer, uint64_t stamp);
/* At the beginning of each step. */
void gs_clocks_look(struct gs_core *core);

/* The time that counts, in milliseconds since 1970. */
uint64_t gs_clocks_now(const struct gs_core *core);
bool gs_clocks_are_off(const struct gs_core *core);
/* How far our clock is ahead of the time that counts; in a tie, of the clock that differs most from it. */
int64_t gs_clocks_ahead_ms(const struct gs_core *core);
/* A time that most regions have reached, by what they signed; 0 if most have signed nothing. */
uint64_t gs_clocks_reached(const struct gs_core *core);
/* True if a time is before the removal time (removal_time.h), and past for certain: somebody agrees with our clock, or
 * most regions have signed something later. */
bool gs_clocks_have_passed(const struct gs_core *core, uint64_t ms);
/* True if others have agreed with our clock in this boot, and nobody has set it since. */
bool gs_clocks_are_steady(const struct gs_core *core);
/* False while a start should wait for the clocks of others. */
bool gs_clocks_are_known(const struct gs_core *core);
/* A batch of the origin was applied: the hybrid clock moves on from its stamp, unless that is ahead of its time. */
void gs_clocks_observe(struct gs_core *core, struct gs_origin_state *origin);
/* The hybrid clock anew, from what is applied: at a start, and when a life begins. */
void gs_clocks_settle(struct gs_core *core);
/* True if others would hold what our present life writes next, and somebody agrees with us about the time. */
bool gs_clocks_life_is_ahead(const struct gs_core *core);
/* Begins a new life if so, and nothing of ours is on its way to the store. 0, or a failure of the core. */
int gs_clocks_tick(struct gs_core *core, struct gs_update *update);

/* Is a batch not ahead of its time, or is it to be taken all the same: an operator has released it, its region stands
 * by it (see above), or what was taken of its origin before was as far ahead? */
bool gs_clocks_take(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head);
/* True if a batch that waits here depends on the origin's event `seq`, and was signed under a right clock. */
bool gs_clocks_are_stood_by(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq);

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
