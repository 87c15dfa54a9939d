/* Lets a development node skip the time in which no timer and no expiry is due. The region must have no peers.
 *
 * The caller holds the wall clock still, and ticks the core until gs_skip_next_ms is in the future. It then calls
 * gs_skip_to, sets the clock, and repeats this. Each timer therefore runs at exactly its own time. */
#ifndef GS_NODE_CORE_TIMERS_SKIP_H
#define GS_NODE_CORE_TIMERS_SKIP_H

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

/* Makes the timers that have failed due once more. Returns false if the cluster has other regions. */
bool gs_skip_begin(struct gs_core *core);
/* Ends the pauses of due work. Returns the wall time of the next timer or expiry, which is not in the future while such
 * work is unfinished, or UINT64_MAX. A timer that has failed counts as finished. */
uint64_t gs_skip_next_ms(struct gs_core *core);
/* Call before the wall clock is set forward to `ms`. */
void gs_skip_to(struct gs_core *core, uint64_t ms);
/* True once everything is stored that had been written at the first call. `*commit` is UINT64_MAX at that call. */
bool gs_skip_is_stored(const struct gs_core *core, uint64_t *commit);

#endif
