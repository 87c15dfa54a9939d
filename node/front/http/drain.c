#define _GNU_SOURCE /* sem_clockwait */
#include "node/front/http/drain.h"

#include <errno.h>
#include <time.h>

void gs_drain_open(struct gs_drain *drain) {
    atomic_init(&drain->in_progress, 0);
    atomic_init(&drain->draining, false);
    sem_init(&drain->drained, 0, 0);
}

void gs_drain_close(struct gs_drain *drain) {
    sem_destroy(&drain->drained);
}

bool gs_drain_enter(struct gs_drain *drain) {
    bool counted = !atomic_load(&drain->draining);
    if (counted) {
        atomic_fetch_add(&drain->in_progress, 1);
    }
    return counted;
}

void gs_drain_leave(struct gs_drain *drain) {
    if (atomic_fetch_sub(&drain->in_progress, 1) == 1 && atomic_load(&drain->draining)) {
        sem_post(&drain->drained);
    }
}

void gs_drain_wait(struct gs_drain *drain) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += GS_DRAIN_SECONDS;
    atomic_store(&drain->draining, true);
    while (atomic_load(&drain->in_progress) > 0) {
        if (sem_clockwait(&drain->drained, CLOCK_MONOTONIC, &until) != 0 && errno != EINTR) {
            return;
        }
    }
}
