/* The *removal time* is the clock that decides when aggregates, history, idempotency keys, bans and audit entries
 * expire or are removed.
 *
 * It is never later than the wall clock, and equals it with two exceptions:
 * - While most linked regions (or the only one) disagree with this node's clock by more than max_skew, it stands still.
 * - After the wall clock has jumped forward by more than max_skew, it follows the monotonic clock until a linked region
 *   confirms the new time, or until the clock has been neither set nor disputed for GS_REMOVAL_DOUBT_MS.
 *
 * At startup, the node compares the wall clock with that of the previous run in this boot (identity/numbered.h).
 * Without that record it compares it with the log, so downtime counts as a jump until another region is linked. A
 * single region has no peer to wait for, and accepts its clock after a reboot.
 *
 * The state is `removal` of struct gs_clocks. Code outside the core gets the same time through
 * gs_removal_time_limit. */
#ifndef GS_NODE_CORE_PEERS_REMOVAL_TIME_H
#define GS_NODE_CORE_PEERS_REMOVAL_TIME_H

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

enum { GS_REMOVAL_DOUBT_MS = 3600 * 1000 };

/* Lets code outside the core compute the time used for expiry and retention. Until the core's next step, that time is
 * the least of the wall clock, `latest_ms`, and the monotonic clock plus `step_ms`. */
struct gs_removal_limit {
    uint64_t latest_ms;
    int64_t step_ms;
};

/* Starts the clock that expiry and retention use. Call when the core has started. */
void gs_removal_time_start(struct gs_core *core);
/* Updates the clock that expiry and retention use. Call when the time, or what is known of other regions' clocks, has
 * changed. */
void gs_removal_time_update(struct gs_core *core);
/* Announces that the wall clock is about to be set forward to `ms` on purpose, so that the jump is not doubted. */
void gs_removal_time_expect(struct gs_core *core, uint64_t ms);

/* Returns the time that expiry and retention use, in milliseconds since 1970, or 0 before the core has started. It goes
 * back when the wall clock does. */
uint64_t gs_removal_time_ms(const struct gs_core *core);
struct gs_removal_limit gs_removal_time_limit(const struct gs_core *core);
/* True while the clock that expiry and retention use is paused, because other regions disagree with the local wall
 * clock. */
bool gs_removal_time_is_paused(const struct gs_core *core);
/* Returns the size of an unconfirmed forward jump of the wall clock, which expiry and retention ignore for now, or 0 if
 * there is none. */
uint64_t gs_removal_time_jump_ms(const struct gs_core *core);

#endif
