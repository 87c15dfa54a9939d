#include "node/base/system/queue_delay.h"

#include "node/base/clock.h"

#include <pthread.h>

enum { PROBE_EVERY_MS = 100 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, gs_queue_probe) probes;
static struct delays { uint64_t second, longest_ms, longest_before_ms; } queues[GS_QUEUE_COUNT];

const char *gs_queue_name(enum gs_queue queue) {
    static const char *const names[GS_QUEUE_COUNT] = {"http",  "websocket",   "core", "disk", "history",
                                                      "store", "replication", "live", "audit"};
    return names[queue];
}

/* The caller holds the lock. */
static void note(struct delays *delays, uint64_t since_ms, uint64_t now_ms) {
    if (now_ms / 1000 > delays->second) {
        delays->longest_before_ms = now_ms / 1000 == delays->second + 1 ? delays->longest_ms : 0;
        delays->longest_ms = 0;
        delays->second = now_ms / 1000;
    }
    if (since_ms != 0 && now_ms > since_ms + delays->longest_ms) {
        delays->longest_ms = now_ms - since_ms;
    }
}

void gs_queue_delay_note(enum gs_queue queue, uint64_t since_ms, uint64_t now_ms) {
    if (since_ms != 0 && now_ms > since_ms) {
        pthread_mutex_lock(&lock);
        note(&queues[queue], since_ms, now_ms);
        pthread_mutex_unlock(&lock);
    }
}

uint64_t gs_queue_delay_ms(enum gs_queue queue, uint64_t now_ms) {
    struct delays *delays = &queues[queue];
    pthread_mutex_lock(&lock);
    note(delays, now_ms, now_ms);
    for (const struct gs_queue_probe *probe = LIST_FIRST(&probes); probe != NULL; probe = LIST_NEXT(probe, link)) {
        note(delays, probe->queue == queue ? probe->sent_ms : 0, now_ms);
    }
    const uint64_t delay_ms =
        delays->longest_ms > delays->longest_before_ms ? delays->longest_ms : delays->longest_before_ms;
    pthread_mutex_unlock(&lock);
    return delay_ms;
}

static void send_if_due(uv_prepare_t *before_poll) {
    struct gs_queue_probe *probe = before_poll->data;
    if (uv_now(before_poll->loop) >= probe->due_ms && probe->sent_ms == 0) {
        probe->due_ms = uv_now(before_poll->loop) + PROBE_EVERY_MS;
        probe->sent_ms = gs_mono_ms();
        (void)uv_async_send(&probe->event); /* always 0 */
    }
}

/* With thousands of ready sockets, libuv polls many times in one iteration, so a late probe sends the next one. */
static void on_event(uv_async_t *event) {
    struct gs_queue_probe *probe = event->data;
    gs_queue_delay_note(probe->queue, probe->sent_ms, gs_mono_ms());
    probe->sent_ms = 0;
    uv_update_time(event->loop);
    send_if_due(&probe->before_poll);
}

void gs_queue_probe_open(struct gs_queue_probe *probe, enum gs_queue queue, uv_loop_t *loop) {
    *probe = (struct gs_queue_probe){.queue = queue, .before_poll.data = probe, .event.data = probe};
    (void)uv_async_init(loop, &probe->event, on_event); /* It shares a descriptor that the loop already has. */
    (void)uv_prepare_init(loop, &probe->before_poll);
    (void)uv_prepare_start(&probe->before_poll, send_if_due);
    pthread_mutex_lock(&lock);
    LIST_INSERT_HEAD(&probes, probe, link);
    pthread_mutex_unlock(&lock);
}

void gs_queue_probe_close(struct gs_queue_probe *probe) {
    pthread_mutex_lock(&lock);
    LIST_REMOVE(probe, link);
    pthread_mutex_unlock(&lock);
    uv_close((uv_handle_t *)&probe->event, NULL);
    uv_close((uv_handle_t *)&probe->before_poll, NULL);
}
