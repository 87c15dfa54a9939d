/* Ends a loop after a few milliseconds, when the cost of its items is not known in advance. The caller supplies the
 * clock function, so the node's core, which reads no clock directly, can use this too. */
#ifndef GS_NODE_BASE_TIME_SLICE_H
#define GS_NODE_BASE_TIME_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    GS_TIME_SLICE_US = 2000,
    GS_TIME_SLICE_CHEAP_US = 200, /* If two clock readings are closer than this, the clock is read less often. */
    GS_TIME_SLICE_STRIDE = 8      /* A fast loop reads the clock (a system call) once per this many items. */
};

/* The time budget of one loop. Set `clock_us`, and zero the other members. */
struct gs_time_slice {
    uint64_t (*clock_us)(void); /* reads the time; if it is NULL, the loop has no time limit */
    uint64_t end_us, read_us;
    uint32_t skips;
};

/* Returns whether the loop has time left for another item. Call it before each item. The first call starts the time
 * slice and returns true. */
static inline bool gs_time_slice_continues(struct gs_time_slice *slice) {
    if (slice->clock_us == NULL) {
        return true;
    }
    if (slice->skips > 0) {
        slice->skips--;
        return true;
    }
    uint64_t now_us = slice->clock_us();
    if (slice->end_us == 0) {
        slice->end_us = now_us + GS_TIME_SLICE_US;
    } else if (now_us < slice->end_us && now_us - slice->read_us < GS_TIME_SLICE_CHEAP_US) {
        slice->skips = GS_TIME_SLICE_STRIDE - 1;
    }
    slice->read_us = now_us;
    return now_us < slice->end_us;
}

#endif
