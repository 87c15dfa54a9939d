/* Records what each thread is working on, for the report of a crash (system/crash.h).
 *
 * The deterministic folders only write this record, so it cannot affect their results. It has no aggregate ids, timer
 * keys or arguments, which can be personal data. Names are copied, and truncated to GS_WORK_NAME_MAX bytes. */
#ifndef GS_NODE_BASE_WORK_H
#define GS_NODE_BASE_WORK_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

enum { GS_WORK_NAME_MAX = 64, GS_WORK_HASH_SIZE = 8 };

/* Hashes that identify a timer and the version of its action (node/core/timers/crashes.h). */
struct gs_timer_identity {
    uint8_t action[GS_WORK_HASH_SIZE], timer[GS_WORK_HASH_SIZE];
};

/* A name is empty while no such work is in progress. */
struct gs_work {
    char action[GS_WORK_NAME_MAX + 1];
    bool is_timer; /* a timer has called the action */
    struct gs_timer_identity timer;
    char checked_type[GS_WORK_NAME_MAX + 1];
    char batch_region[GS_WORK_NAME_MAX + 1];
    uint64_t batch_seq; /* of its first event */
};

/* `timer` is NULL for the call of a client. */
void gs_work_begin_action(struct gs_slice name, const struct gs_timer_identity *timer);
void gs_work_end_action(void);
void gs_work_begin_check(struct gs_slice type);
void gs_work_end_check(void);
void gs_work_begin_batch(const char *region, uint64_t first_seq);
void gs_work_end_batch(void);

/* Returns the calling thread's record. Async-signal-safe. */
const struct gs_work *gs_work_current(void);

#endif
