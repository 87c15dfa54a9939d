/* Tracks how long work waits in each of the node's queues, for the metrics and for the health condition
 * `overloaded`. The state is process-wide. All times are those of gs_mono_ms.
 *
 * A request that is still in its socket has no arrival time. A *probe* stands in for it: an event that a loop sends to
 * itself, and that epoll delivers after the sockets that were ready before. A probe never wakes an idle loop. */
#ifndef GS_NODE_BASE_SYSTEM_QUEUE_DELAY_H
#define GS_NODE_BASE_SYSTEM_QUEUE_DELAY_H

#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

enum gs_queue {
    GS_QUEUE_HTTP,      /* sockets, request slots and workers */
    GS_QUEUE_WEBSOCKET, /* sockets, and commands that the gateway has not accepted */
    GS_QUEUE_CORE,      /* commands, including their wait for Lua, for evicted states and for their commit */
    GS_QUEUE_DISK,      /* the threads for steps that block */
    GS_QUEUE_HISTORY,   /* the readers of the store */
    /* No request waits directly in the following queues. */
    GS_QUEUE_STORE,       /* the next commit, which also has the batches of peers */
    GS_QUEUE_REPLICATION, /* the messages of peers, which wait for the core's loop */
    GS_QUEUE_LIVE,        /* changes for live queries */
    GS_QUEUE_AUDIT,
    GS_QUEUE_COUNT,
    GS_REQUEST_QUEUE_COUNT = GS_QUEUE_STORE
};

struct gs_queue_probe {
    enum gs_queue queue;
    uv_prepare_t before_poll;
    uv_async_t event;
    uint64_t due_ms;          /* by the loop's clock */
    _Atomic uint64_t sent_ms; /* 0 unless the event is waiting */
    LIST_ENTRY(gs_queue_probe) link;
};

/* Returns the queue's label in the metrics. */
const char *gs_queue_name(enum gs_queue queue);
/* Records that work has been queued since `since_ms`, unless that is 0. Any thread may call it. */
void gs_queue_delay_note(enum gs_queue queue, uint64_t since_ms, uint64_t now_ms);
/* Returns the longest wait of this second and the previous one, including the probes that are still waiting. */
uint64_t gs_queue_delay_ms(enum gs_queue queue, uint64_t now_ms);

/* Starts to measure a loop. After gs_queue_probe_close, the loop must run once more before the probe is freed. */
void gs_queue_probe_open(struct gs_queue_probe *probe, enum gs_queue queue, uv_loop_t *loop);
void gs_queue_probe_close(struct gs_queue_probe *probe);

#endif
