#include "node/front/http/watchdog.h"

#include "node/base/clock.h"
#include "node/front/http/sockets.h"

#include <globalstate/error.h>

#include <sys/socket.h>
#include <time.h>

enum {
    TURN_MS = 250,
    LATE_MAX = 64 /* ended in one turn; the others in the next ones */
};

struct lateness {
    struct gs_peer late[LATE_MAX];
    uint32_t count;
    uint16_t port; /* of the server */
};

static void collect(const struct gs_watchdog *watchdog, struct lateness *lateness) {
    int64_t now_ms = (int64_t)gs_mono_ms();
    for (const struct gs_watch *watch = watchdog->list.next; watch != &watchdog->list && lateness->count < LATE_MAX;
         watch = watch->next) {
        if (watch->deadline_ms <= now_ms && gs_peer_from_request(watch->info, &lateness->late[lateness->count])) {
            lateness->port = (uint16_t)watch->info->server_port;
            lateness->count++;
        }
    }
}

static void end_if_late(void *context, int descriptor, const struct gs_peer *peer) {
    const struct lateness *lateness = context;
    for (uint32_t i = 0; i < lateness->count; i++) {
        if (gs_peer_compare(peer, &lateness->late[i]) == 0) {
            shutdown(descriptor, SHUT_RD);
        }
    }
}

/* With the lock held: a thread that is watched cannot let go of its connection meanwhile, so the addresses name it and
 * no other. */
static void end_late(const struct gs_watchdog *watchdog) {
    struct lateness lateness;
    lateness.count = 0;
    collect(watchdog, &lateness);
    if (lateness.count > 0) {
        gs_sockets_visit(lateness.port, end_if_late, &lateness);
    }
}

static void *run(void *argument) {
    struct gs_watchdog *watchdog = argument;
    pthread_mutex_lock(&watchdog->lock);
    while (!watchdog->stop) {
        struct timespec until = gs_mono_after(TURN_MS);
        pthread_cond_timedwait(&watchdog->wake, &watchdog->lock, &until);
        end_late(watchdog);
        if (watchdog->turn != NULL) {
            watchdog->turn(watchdog->context);
        }
    }
    pthread_mutex_unlock(&watchdog->lock);
    return NULL;
}

int gs_watchdog_start(struct gs_watchdog *watchdog, void (*turn)(void *context), void *context) {
    *watchdog = (struct gs_watchdog){.turn = turn, .context = context};
    watchdog->list.next = watchdog->list.previous = &watchdog->list;
    pthread_mutex_init(&watchdog->lock, NULL);
    gs_mono_cond_init(&watchdog->wake);
    watchdog->running = pthread_create(&watchdog->thread, NULL, run, watchdog) == 0;
    if (!watchdog->running) {
        pthread_cond_destroy(&watchdog->wake);
        pthread_mutex_destroy(&watchdog->lock);
        return GS_ENOMEM;
    }
    return 0;
}

void gs_watchdog_stop(struct gs_watchdog *watchdog) {
    if (!watchdog->running) {
        return;
    }
    pthread_mutex_lock(&watchdog->lock);
    watchdog->stop = true;
    pthread_cond_signal(&watchdog->wake);
    pthread_mutex_unlock(&watchdog->lock);
    pthread_join(watchdog->thread, NULL);
    pthread_cond_destroy(&watchdog->wake);
    pthread_mutex_destroy(&watchdog->lock);
    watchdog->running = false;
}

void gs_watchdog_wake(struct gs_watchdog *watchdog) {
    pthread_cond_signal(&watchdog->wake);
}

void gs_watch_begin(struct gs_watchdog *watchdog, struct gs_watch *watch, const struct mg_request_info *info,
                    uint32_t timeout_ms) {
    *watch = (struct gs_watch){.info = info, .deadline_ms = (int64_t)gs_mono_ms() + timeout_ms};
    pthread_mutex_lock(&watchdog->lock);
    watch->next = watchdog->list.next;
    watch->previous = &watchdog->list;
    watch->next->previous = watch;
    watchdog->list.next = watch;
    pthread_mutex_unlock(&watchdog->lock);
}

void gs_watch_end(struct gs_watchdog *watchdog, struct gs_watch *watch) {
    pthread_mutex_lock(&watchdog->lock);
    watch->next->previous = watch->previous;
    watch->previous->next = watch->next;
    pthread_mutex_unlock(&watchdog->lock);
}
