#include "node/store/removal_clock.h"

#include "node/base/clock.h"

#include <stdatomic.h>

/* The core never gives a step that it doubts, so a reader may see one old value with one new value. */
static _Atomic uint64_t limit_latest_ms = UINT64_MAX;
static _Atomic int64_t limit_step_ms = INT64_MAX / 2;

void gs_removal_clock_set(uint64_t latest_ms, int64_t step_ms) {
    atomic_store_explicit(&limit_step_ms, step_ms, memory_order_release);
    atomic_store_explicit(&limit_latest_ms, latest_ms, memory_order_release);
}

uint64_t gs_removal_clock_cap(uint64_t ms) {
    uint64_t latest_ms = atomic_load(&limit_latest_ms);
    int64_t running_ms = (int64_t)gs_mono_ms() + atomic_load(&limit_step_ms);
    uint64_t limit_ms = running_ms < 0 ? 0 : (uint64_t)running_ms;
    limit_ms = latest_ms < limit_ms ? latest_ms : limit_ms;
    return ms < limit_ms ? ms : limit_ms;
}

uint64_t gs_removal_clock_ms(void) {
    return gs_removal_clock_cap(gs_wall_ms());
}
