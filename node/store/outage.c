#include "node/store/outage.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"

#include <pthread.h>
#include <stddef.h>

static struct {
    pthread_mutex_t lock;
    bool (*is_stalled)(void *context);
    void *context;
} detector = {.lock = PTHREAD_MUTEX_INITIALIZER};

void gs_outage_watch(bool (*is_stalled)(void *context), void *context) {
    pthread_mutex_lock(&detector.lock);
    detector.is_stalled = is_stalled;
    detector.context = context;
    pthread_mutex_unlock(&detector.lock);
}

void gs_outage_unwatch(const void *context) {
    pthread_mutex_lock(&detector.lock);
    if (detector.context == context) {
        detector.is_stalled = NULL;
    }
    pthread_mutex_unlock(&detector.lock);
}

bool gs_outage_is_detected(void) {
    pthread_mutex_lock(&detector.lock);
    const bool is_stalled = detector.is_stalled != NULL && detector.is_stalled(detector.context);
    pthread_mutex_unlock(&detector.lock);
    return is_stalled;
}

bool gs_outage_ends_wait(uint64_t begun_ms) {
    const uint64_t waited_ms = gs_mono_ms() - begun_ms;
    return waited_ms >= GS_OUTAGE_CHECK_MS && gs_outage_is_detected() && waited_ms >= GS_OUTAGE_GRACE_MS;
}

static _Atomic uint64_t stop_ms = UINT64_MAX;

void gs_outage_begin_stop(void) {
    stop_ms = gs_mono_ms();
}

bool gs_outage_delays_stop(uint64_t begun_ms) {
    const uint64_t since_ms = stop_ms > begun_ms ? stop_ms : begun_ms;
    return since_ms != UINT64_MAX && gs_mono_ms() - since_ms >= GS_OUTAGE_STOP_MS;
}

static _Thread_local _Atomic uint64_t *waits;

void gs_outage_count_waits(_Atomic uint64_t *counter) {
    waits = counter;
}

void gs_outage_begin_wait(void) {
    const uint64_t count = waits != NULL ? ++*waits : 1;
    GS_ASSERT(count % 2 == 1);
}

void gs_outage_end_wait(void) {
    const uint64_t count = waits != NULL ? ++*waits : 0;
    GS_ASSERT(count % 2 == 0);
}
