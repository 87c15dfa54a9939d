/* The two clocks of a machine, kept apart.
 *
 * Monotonic time counts from an arbitrary moment and never jumps: durations, deadlines, ages. It means nothing to
 * another process. Wall time is what people and other machines read; it may be set back or forth at any moment: stamps,
 * expiry of tokens, and nothing that is waited for.
 *
 * The core and everything below it call neither: time is an argument there. */
#ifndef GS_NODE_BASE_CLOCK_H
#define GS_NODE_BASE_CLOCK_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

static inline uint64_t gs_mono_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static inline uint64_t gs_mono_ms(void) {
    return gs_mono_us() / 1000;
}

/* Processor time that the calling thread has used. */
static inline uint64_t gs_busy_us(void) {
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

/* Since 1970. */
static inline uint64_t gs_wall_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* A condition whose waits end by monotonic time, and the time `ms` from now for pthread_cond_timedwait on it. */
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
