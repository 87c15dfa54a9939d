#include "thread.h"

#include "system.h"

#include <signal.h>

static bool init_condition(pthread_cond_t *condition) {
    pthread_condattr_t attributes;
    if (pthread_condattr_init(&attributes) != 0) {
        return false;
    }
    bool done =
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0 && pthread_cond_init(condition, &attributes) == 0;
    pthread_condattr_destroy(&attributes);
    return done;
}

bool gs_thread_start(struct gs_thread *thread, void *(*run)(void *context), void *context) {
    if (!init_condition(&thread->condition)) {
        return false;
    }
    if (pthread_mutex_init(&thread->mutex, NULL) == 0) {
        sigset_t all, before;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &before);
        int error = pthread_create(&thread->handle, NULL, run, context);
        pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (error == 0) {
            return true;
        }
        pthread_mutex_destroy(&thread->mutex);
    }
    pthread_cond_destroy(&thread->condition);
    return false;
}

void gs_thread_join(struct gs_thread *thread) {
    pthread_join(thread->handle, NULL);
    pthread_mutex_destroy(&thread->mutex);
    pthread_cond_destroy(&thread->condition);
}

void gs_thread_lock(struct gs_thread *thread) {
    pthread_mutex_lock(&thread->mutex);
}

void gs_thread_unlock(struct gs_thread *thread) {
    pthread_mutex_unlock(&thread->mutex);
}

void gs_thread_wait(struct gs_thread *thread, uint32_t timeout_ms) {
    uint64_t end_us = gs_system_us() + (uint64_t)timeout_ms * 1000;
    struct timespec end = {.tv_sec = (time_t)(end_us / 1000000), .tv_nsec = (long)(end_us % 1000000) * 1000};
    pthread_cond_timedwait(&thread->condition, &thread->mutex, &end);
}

void gs_thread_notify(struct gs_thread *thread) {
    pthread_cond_signal(&thread->condition);
}
