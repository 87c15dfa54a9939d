/* Ends a loop after a few milliseconds, when the cost of its items is not known in advance. The clock is an input, so
 * the core may use this. */
#ifndef GS_NODE_BASE_TIME_SLICE_H
#define GS_NODE_BASE_TIME_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    GS_TIME_SLICE_US = 2000,
    GS_TIME_SLICE_CHEAP_US = 200, /* Items count as cheap while two clock readings are closer than this. */
    GS_TIME_SLICE_STRIDE = 8      /* The number of cheap items per clock reading, which is a system call. */
};

/* Set `clock_us` and zero the rest. */
struct gs_time_slice {
    uint64_t (*clock_us)(void); /* NULL: the slice never ends */
    uint64_t end_us, read_us;
    uint32_t skips;
};

/* To be called before each item. The first call starts the slice and returns true. */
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
