/* Tracks how long requests wait in the node's queues, for the metric gs_queue_delay_seconds and the health condition
 * `overloaded`. The state is process-wide. All times are those of gs_mono_ms.
 *
 * A request that is still in its socket has no arrival time. A *probe* stands in for it: an event that a loop sends to
 * itself, and that epoll delivers after the sockets that were ready before. A probe never wakes an idle loop. */
#ifndef GS_NODE_BASE_SYSTEM_QUEUE_DELAY_H
#define GS_NODE_BASE_SYSTEM_QUEUE_DELAY_H

#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

struct gs_queue_probe {
    uv_prepare_t before_poll;
    uv_async_t event;
    uint64_t due_ms;          /* by the loop's clock */
    _Atomic uint64_t sent_ms; /* 0 unless the event is waiting */
    LIST_ENTRY(gs_queue_probe) link;
};

/* Records that a request has been queued since `since_ms`, unless that is 0. Any thread may call it. */
void gs_queue_delay_note(uint64_t since_ms, uint64_t now_ms);
/* Returns the longest wait of this second and the previous one, including the probes that are still waiting. */
uint64_t gs_queue_delay_ms(uint64_t now_ms);

/* Starts to measure a loop. After gs_queue_probe_close, the loop must run once more before the probe is freed. */
void gs_queue_probe_open(struct gs_queue_probe *probe, uv_loop_t *loop);
void gs_queue_probe_close(struct gs_queue_probe *probe);

#endif
