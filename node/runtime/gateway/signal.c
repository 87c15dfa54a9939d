#include "node/runtime/gateway/signal.h"

#include "node/base/assertion.h"

#include <stddef.h>

void gs_signal_init(struct gs_signal *signal) {
    *signal = (struct gs_signal){.end = &signal->first};
    pthread_mutex_init(&signal->lock, NULL);
}

void gs_signal_destroy(struct gs_signal *signal) {
    GS_ASSERT(signal->first == NULL);
    pthread_mutex_destroy(&signal->lock);
}

/* A watcher may be freed as soon as it has been woken, so it is unlinked first. */
static void wake_all(struct gs_signal *signal) {
    for (struct gs_watcher *watcher = signal->first, *next; watcher != NULL; watcher = next) {
        next = watcher->next;
        watcher->link = NULL;
        watcher->wake(watcher->context);
    }
    signal->first = NULL;
    signal->end = &signal->first;
}

void gs_signal_raise(struct gs_signal *signal) {
    pthread_mutex_lock(&signal->lock);
    signal->count++;
    wake_all(signal);
    pthread_mutex_unlock(&signal->lock);
}

void gs_signal_close(struct gs_signal *signal) {
    pthread_mutex_lock(&signal->lock);
    signal->closed = true;
    wake_all(signal);
    pthread_mutex_unlock(&signal->lock);
}

uint64_t gs_signal_count(struct gs_signal *signal) {
    pthread_mutex_lock(&signal->lock);
    uint64_t count = signal->count;
    pthread_mutex_unlock(&signal->lock);
    return count;
}

bool gs_signal_is_closed(struct gs_signal *signal) {
    pthread_mutex_lock(&signal->lock);
    bool closed = signal->closed;
    pthread_mutex_unlock(&signal->lock);
    return closed;
}

bool gs_signal_watch(struct gs_signal *signal, uint64_t seen, struct gs_watcher *watcher) {
    pthread_mutex_lock(&signal->lock);
    GS_ASSERT(watcher->link == NULL);
    bool registers = signal->count == seen && !signal->closed;
    if (registers) {
        watcher->next = NULL;
        watcher->link = signal->end;
        *signal->end = watcher;
        signal->end = &watcher->next;
    }
    pthread_mutex_unlock(&signal->lock);
    return registers;
}

bool gs_signal_unwatch(struct gs_signal *signal, struct gs_watcher *watcher) {
    pthread_mutex_lock(&signal->lock);
    bool registered = watcher->link != NULL;
    if (registered) {
        *watcher->link = watcher->next;
        if (watcher->next != NULL) {
            watcher->next->link = watcher->link;
        } else {
            signal->end = watcher->link;
        }
        watcher->link = NULL;
    }
    pthread_mutex_unlock(&signal->lock);
    return registered;
}
