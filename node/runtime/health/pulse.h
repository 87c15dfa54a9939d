/* The pulse: how long a thread of this process waits for a processor.
 *
 * When more threads are runnable than there are processors, requests wait
 * before the first line of ours runs, in a queue that nothing here can see. A thread that wants to wake every few
 * milliseconds, as they do when a request comes, and looks at the clock, waits in the same queue: what it is late by is
 * what they wait.
 *
 * Frequent wake-ups cost CPU time, so the thread measures only every few seconds unless gs_pulse_quicken is called. */
#ifndef GS_NODE_SERVE_PULSE_H
#define GS_NODE_SERVE_PULSE_H

#include "node/base/system/background.h"
#include "node/base/system/priority.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { GS_PULSE_BEAT_MS = 4, GS_PULSE_SLOW_BEAT_MS = 3000, GS_PULSE_QUICK_FOR_MS = 2000 };

struct gs_pulse {
    atomic_llong due_ms; /* CLOCK_MONOTONIC: when the next beat should be; 0: not running */
    atomic_uint late_ms; /* what the larger of the last two beats was late by */
    atomic_llong quick_until_ms;
    uint32_t last_ms; /* the last one; guarded by the lock */
    pthread_mutex_t lock;
    struct gs_background job;
    struct gs_priority priority;
};

/* `priority`: that of the threads it stands for. 0, or GS_ENOMEM: no thread. In place: it must not move. */
int gs_pulse_start(struct gs_pulse *pulse, const struct gs_priority *priority);
/* Nothing happens for one that is zeroed, or was not started. */
void gs_pulse_stop(struct gs_pulse *pulse);

/* Makes the thread measure every GS_PULSE_BEAT_MS for the next GS_PULSE_QUICK_FOR_MS. Discards the measurements of the
 * slow rate. Calls must not be concurrent. */
void gs_pulse_quicken(struct gs_pulse *pulse, int64_t now_ms);
bool gs_pulse_is_quick(const struct gs_pulse *pulse, int64_t now_ms);

/* What a thread that becomes runnable waits, as far as is known at `now_ms`. */
uint64_t gs_pulse_delay_ms(const struct gs_pulse *pulse, int64_t now_ms);

/* A beat at `now_ms`, for the thread and for tests: notes its lateness, and when the next is due. */
void gs_pulse_beat(struct gs_pulse *pulse, int64_t now_ms);

#endif
