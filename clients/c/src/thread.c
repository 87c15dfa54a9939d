#ifdef __APPLE__
#define _DARWIN_C_SOURCE /* _XOPEN_SOURCE would hide pthread_cond_timedwait_relative_np */
#endif
#include "thread.h"

#include "system.h"

#include <stdlib.h>

#ifdef _WIN32
#include <process.h>
#include <windows.h>

struct gs_thread {
    HANDLE handle;
    SRWLOCK mutex;
    CONDITION_VARIABLE condition;
    void *(*run)(void *context);
    void *context;
};

static unsigned __stdcall enter(void *context) {
    const struct gs_thread *thread = context;
    thread->run(thread->context);
    return 0;
}

static bool start(struct gs_thread *thread, void *(*run)(void *context), void *context) {
    InitializeSRWLock(&thread->mutex);
    InitializeConditionVariable(&thread->condition);
    thread->run = run;
    thread->context = context;
    thread->handle = (HANDLE)_beginthreadex(NULL, 0, enter, thread, 0, NULL);
    return thread->handle != NULL;
}

void gs_thread_join(struct gs_thread *thread) {
    WaitForSingleObject(thread->handle, INFINITE);
    CloseHandle(thread->handle);
    free(thread);
}

void gs_thread_lock(struct gs_thread *thread) {
    AcquireSRWLockExclusive(&thread->mutex);
}

void gs_thread_unlock(struct gs_thread *thread) {
    ReleaseSRWLockExclusive(&thread->mutex);
}

void gs_thread_wait(struct gs_thread *thread, uint32_t timeout_ms) {
    SleepConditionVariableSRW(&thread->condition, &thread->mutex, timeout_ms < INFINITE ? timeout_ms : INFINITE - 1, 0);
}

void gs_thread_notify(struct gs_thread *thread) {
    WakeConditionVariable(&thread->condition);
}

#else
#include <pthread.h>
#include <signal.h>

struct gs_thread {
    pthread_t handle;
    pthread_mutex_t mutex;
    pthread_cond_t condition;
};

static struct timespec timespec_of(uint64_t us) {
    return (struct timespec){.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000};
}

/* A change of the wall clock must not affect a wait. macOS cannot select the clock, but has a relative wait. */
#ifdef __APPLE__
static bool init_condition(pthread_cond_t *condition) {
    return pthread_cond_init(condition, NULL) == 0;
}

void gs_thread_wait(struct gs_thread *thread, uint32_t timeout_ms) {
    struct timespec duration = timespec_of((uint64_t)timeout_ms * 1000);
    pthread_cond_timedwait_relative_np(&thread->condition, &thread->mutex, &duration);
}
#else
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

void gs_thread_wait(struct gs_thread *thread, uint32_t timeout_ms) {
    struct timespec end = timespec_of(gs_system_us() + (uint64_t)timeout_ms * 1000);
    pthread_cond_timedwait(&thread->condition, &thread->mutex, &end);
}
#endif

static bool start(struct gs_thread *thread, void *(*run)(void *context), void *context) {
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
    free(thread);
}

void gs_thread_lock(struct gs_thread *thread) {
    pthread_mutex_lock(&thread->mutex);
}

void gs_thread_unlock(struct gs_thread *thread) {
    pthread_mutex_unlock(&thread->mutex);
}

void gs_thread_notify(struct gs_thread *thread) {
    pthread_cond_signal(&thread->condition);
}
#endif

bool gs_thread_start(struct gs_thread **thread, void *(*run)(void *context), void *context) {
    *thread = calloc(1, sizeof **thread);
    if (*thread != NULL && !start(*thread, run, context)) {
        free(*thread);
        *thread = NULL;
    }
    return *thread != NULL;
}
