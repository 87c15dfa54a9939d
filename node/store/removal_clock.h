/* Gives all threads the removal time: the clock by which data expires, which is the wall clock protected against
 * forward jumps (node/core/peers/removal_time.h).
 *
 * The event loop sets an upper limit on this time after each step of the core. Between steps the limit follows the
 * monotonic clock, so a jump of the wall clock has no effect before the core has validated it. A process that runs no
 * node has no limit. */
#ifndef GS_NODE_STORE_REMOVAL_CLOCK_H
#define GS_NODE_STORE_REMOVAL_CLOCK_H

#include <stdint.h>

/* Limits the clock by which data expires to the earlier of `latest_ms` and the monotonic clock plus `step_ms`. The
 * arguments come from struct gs_removal_limit. */
void gs_removal_clock_set(uint64_t latest_ms, int64_t step_ms);
/* Returns the time `ms`, capped at the current limit of the clock by which data expires (gs_removal_clock_set). */
uint64_t gs_removal_clock_cap(uint64_t ms);
/* Returns the current time for expiring data, in milliseconds since 1970: the wall clock, capped by
 * gs_removal_clock_cap. */
uint64_t gs_removal_clock_ms(void);

#endif
