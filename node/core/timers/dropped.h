/* The data of the events that remove timers which have had no effect (docs/reference/timers.md). */
#ifndef GS_NODE_CORE_TIMERS_DROPPED_H
#define GS_NODE_CORE_TIMERS_DROPPED_H

#include <globalstate/memory.h>

#include <stdint.h>

struct gs_aggregate;
struct gs_buffer;
struct gs_timer;

/* Writes the detached data of a gs.timer.skipped event. */
void gs_timer_write_skipped(const struct gs_timer *timer, struct gs_slice reason, struct gs_buffer *out);
/* Writes the detached data of the gs.expired event that deletes the aggregate, or nothing if it has no timers. Returns
 * the number of its timers. */
uint32_t gs_timers_write_expired(const struct gs_aggregate *aggregate, struct gs_buffer *out);

#endif
