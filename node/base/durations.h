/* A Prometheus-style histogram of durations.
 *
 * Any thread may add a sample, which takes two atomic additions and no lock or allocation. Any thread may read, but may
 * see only part of a concurrent addition. */
#ifndef GS_NODE_BASE_DURATIONS_H
#define GS_NODE_BASE_DURATIONS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { GS_DURATION_BOUNDS = 12 };

/* The upper bound of each bucket, in microseconds. A final bucket counts longer durations. */
static const uint32_t gs_duration_bounds_us[GS_DURATION_BOUNDS] = {100,   250,   500,    1000,   2500,    5000,
                                                                   10000, 25000, 100000, 500000, 2500000, 10000000};

struct gs_durations {
    atomic_ullong counts[GS_DURATION_BOUNDS + 1];
    atomic_ullong sum_us;
};

/* A non-atomic copy of the histogram. */
struct gs_duration_counts {
    uint64_t counts[GS_DURATION_BOUNDS + 1];
    uint64_t all; /* the sum of `counts` */
    uint64_t sum_us;
};

static inline void gs_durations_add(struct gs_durations *durations, uint64_t took_us) {
    size_t place = 0;
    while (place < GS_DURATION_BOUNDS && took_us > gs_duration_bounds_us[place]) {
        place++;
    }
    atomic_fetch_add_explicit(&durations->counts[place], 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&durations->sum_us, took_us, memory_order_relaxed);
}

static inline struct gs_duration_counts gs_durations_read(const struct gs_durations *durations) {
    struct gs_durations *from = (struct gs_durations *)(uintptr_t)durations; /* atomic_load rejects const */
    struct gs_duration_counts counts = {.sum_us = atomic_load_explicit(&from->sum_us, memory_order_relaxed)};
    for (size_t i = 0; i <= GS_DURATION_BOUNDS; i++) {
        counts.counts[i] = atomic_load_explicit(&from->counts[i], memory_order_relaxed);
        counts.all += counts.counts[i];
    }
    return counts;
}

#endif
