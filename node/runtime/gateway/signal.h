/* A signal: a counter that one thread raises and that others watch without holding a thread.
 *
 * A watcher reads the count, checks its condition, and registers with the count that it read, so no notification is
 * lost in between. Each registration ends exactly once: either the signal calls the watcher, or gs_signal_unwatch
 * returns true. Any thread may call every function. */
#ifndef GS_NODE_RUNTIME_SIGNAL_H
#define GS_NODE_RUNTIME_SIGNAL_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* A callback that waits for a gs_signal. The caller owns it, and must not move or free it while it is registered. */
struct gs_watcher {
    /* Runs on the raising thread with the signal's lock held: it must only schedule work. */
    void (*wake)(void *context);
    void *context;
    struct gs_watcher *next, **link; /* private to the signal; `link` is NULL while the watcher is not registered */
};

struct gs_signal {
    pthread_mutex_t lock;
    uint64_t count;
    bool closed;
    struct gs_watcher *first, **end; /* the list of registered watchers, oldest first */
};

void gs_signal_init(struct gs_signal *signal);
/* Destroys the signal, which must have no registered watchers. */
void gs_signal_destroy(struct gs_signal *signal);

/* Increments the count, and wakes and removes all watchers. */
void gs_signal_raise(struct gs_signal *signal);
/* Wakes all watchers and accepts no new ones. */
void gs_signal_close(struct gs_signal *signal);

uint64_t gs_signal_count(struct gs_signal *signal);
bool gs_signal_is_closed(struct gs_signal *signal);

/* Registers the watcher. False, and nothing is registered, if the count is no longer `seen` or the signal is closed. */
bool gs_signal_watch(struct gs_signal *signal, uint64_t seen, struct gs_watcher *watcher);
/* Returns true if the watcher was still registered; it is then removed without being woken. */
bool gs_signal_unwatch(struct gs_signal *signal, struct gs_watcher *watcher);

#endif
