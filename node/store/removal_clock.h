/* The core's removal time (node/core/peers/removal_time.h) for the other threads of this process.
 *
 * The node's loop sets the limit after each step. Between steps the time follows the monotonic clock, so a jump of the
 * wall clock has no effect before the core has validated it. A process that runs no node has no limit. Any thread may
 * read. */
#ifndef GS_NODE_STORE_REMOVAL_CLOCK_H
#define GS_NODE_STORE_REMOVAL_CLOCK_H

#include <stdint.h>

/* Sets the limit. The arguments are the members of struct gs_removal_limit. */
void gs_removal_clock_set(uint64_t latest_ms, int64_t step_ms);
/* `ms`, or the limit if that is earlier. */
uint64_t gs_removal_clock_cap(uint64_t ms);
/* Milliseconds since 1970. */
uint64_t gs_removal_clock_ms(void);

#endif
