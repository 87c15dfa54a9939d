/* The monotonic clock and the wall clock.
 *
 * Monotonic time has an arbitrary origin and never jumps. Use it for durations, deadlines and ages within one process.
 * Wall time can jump in either direction. Use it for timestamps, but never for waiting. It is the machine's time,
 * unless a test has advanced the clock of a development node. Tokens and log lines always use the machine's time.
 *
 * The core and the layers below it read neither clock; they receive the time as an argument. */
#ifndef GS_NODE_BASE_CLOCK_H
#define GS_NODE_BASE_CLOCK_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

/* Zero except on a development node, whose event loop sets it. The definition is weak, so it needs no library. */
__attribute__((weak)) struct gs_clock_shift {
    _Atomic int64_t lead_ms;     /* wall time minus the machine's time */
    _Atomic uint64_t held_ms;    /* the wall time while it stands still, or 0 */
    _Atomic uint64_t skipped_ms; /* the sum of all advances */
} gs_clock_shift;

static inline uint64_t gs_mono_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static inline uint64_t gs_mono_ms(void) {
    return gs_mono_us() / 1000;
}

/* Monotonic time plus what a development node has skipped. Budgets and rate limits refill by it. */
static inline uint64_t gs_elapsed_us(void) {
    return gs_mono_us() + (gs_clock_shift.skipped_ms * 1000);
}

/* Returns the processor time that the calling thread has used, in microseconds. */
static inline uint64_t gs_busy_us(void) {
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

/* The following three functions return milliseconds since 1970. */
static inline uint64_t gs_machine_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static inline uint64_t gs_wall_from_machine(uint64_t machine_ms) {
    const uint64_t held_ms = gs_clock_shift.held_ms;
    return held_ms != 0 ? held_ms : machine_ms + (uint64_t)gs_clock_shift.lead_ms;
}

static inline uint64_t gs_wall_ms(void) {
    return gs_wall_from_machine(gs_machine_ms());
}

/* Initializes a condition variable that uses the monotonic clock. gs_mono_after computes its deadlines. */
static inline void gs_mono_cond_init(pthread_cond_t *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

static inline struct timespec gs_mono_after(uint64_t ms) {
    uint64_t at_us = gs_mono_us() + ms * 1000;
    return (struct timespec){.tv_sec = (time_t)(at_us / 1000000), .tv_nsec = (long)(at_us % 1000000) * 1000};
}

#endif
