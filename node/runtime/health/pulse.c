#include "node/runtime/health/pulse.h"

#include "node/base/clock.h"

#include <globalstate/error.h>

bool gs_pulse_is_quick(const struct gs_pulse *pulse, int64_t now_ms) {
    return now_ms < pulse->quick_until_ms;
}

static uint32_t interval_ms(const struct gs_pulse *pulse, int64_t now_ms) {
    return gs_pulse_is_quick(pulse, now_ms) ? GS_PULSE_BEAT_MS : GS_PULSE_SLOW_BEAT_MS;
}

/* The thread may already be in a slow wait when the quick period is about to end, so the wait is checked too. */
void gs_pulse_quicken(struct gs_pulse *pulse, int64_t now_ms) {
    const bool was_quick = gs_pulse_is_quick(pulse, now_ms);
    atomic_store(&pulse->quick_until_ms, now_ms + GS_PULSE_QUICK_FOR_MS);
    const int64_t due_ms = atomic_load(&pulse->due_ms);
    if (due_ms == 0 || (was_quick && due_ms < now_ms + (GS_PULSE_SLOW_BEAT_MS / 2))) {
        return;
    }
    pthread_mutex_lock(&pulse->lock);
    pulse->last_ms = 0;
    atomic_store(&pulse->late_ms, 0);
    atomic_store(&pulse->due_ms, now_ms);
    pthread_mutex_unlock(&pulse->lock);
    gs_background_hurry(&pulse->job);
}

void gs_pulse_beat(struct gs_pulse *pulse, int64_t now_ms) {
    int64_t due_ms = atomic_load(&pulse->due_ms);
    uint32_t late_ms = due_ms > 0 && now_ms > due_ms ? (uint32_t)(now_ms - due_ms) : 0;
    atomic_store(&pulse->late_ms, late_ms > pulse->last_ms ? late_ms : pulse->last_ms);
    pulse->last_ms = late_ms;
    atomic_store(&pulse->due_ms, now_ms + interval_ms(pulse, now_ms));
}

uint64_t gs_pulse_delay_ms(const struct gs_pulse *pulse, int64_t now_ms) {
    struct gs_pulse *read = (struct gs_pulse *)(uintptr_t)pulse; /* atomic_load wants no const */
    int64_t due_ms = atomic_load(&read->due_ms);
    uint64_t known_ms = atomic_load(&read->late_ms);
    uint64_t overdue_ms = due_ms > 0 && now_ms > due_ms ? (uint64_t)(now_ms - due_ms) : 0;
    return overdue_ms > known_ms ? overdue_ms : known_ms;
}

static void began(void *context) {
    gs_priority_serve(&((struct gs_pulse *)context)->priority);
}

static void step(void *context) {
    struct gs_pulse *pulse = context;
    pthread_mutex_lock(&pulse->lock);
    const int64_t now_ms = (int64_t)gs_mono_ms();
    gs_pulse_beat(pulse, now_ms);
    gs_background_request(&pulse->job, (uint64_t)(atomic_load(&pulse->due_ms) - now_ms));
    pthread_mutex_unlock(&pulse->lock);
}

int gs_pulse_start(struct gs_pulse *pulse, const struct gs_priority *priority) {
    static const struct gs_background_kind kind = {.began = began, .step = step};
    pulse->priority = *priority;
    pthread_mutex_init(&pulse->lock, NULL);
    atomic_store(&pulse->due_ms, (int64_t)gs_mono_ms());
    if (!gs_background_start(&pulse->job, &kind, pulse, 0)) {
        gs_pulse_stop(pulse);
        return GS_ENOMEM;
    }
    return 0;
}

void gs_pulse_stop(struct gs_pulse *pulse) {
    if (atomic_load(&pulse->due_ms) != 0) {
        gs_background_close(&pulse->job);
        pthread_mutex_destroy(&pulse->lock);
        atomic_store(&pulse->due_ms, 0);
    }
}
