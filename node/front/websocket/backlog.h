/* Measures how long the requests and responses of a busy connection wait (base/system/queue_delay.h). The loop's probe
 * cannot see this, because each round takes only a little from each connection, and so stays short.
 *
 * A *sample* is the number of bytes that wait in each direction at one time. Its age is reported until they have all
 * passed. A client that reads slowly, or is throttled, causes its own wait, which counts only on a saturated loop. */
#ifndef GS_NODE_FRONT_WEBSOCKET_BACKLOG_H
#define GS_NODE_FRONT_WEBSOCKET_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct gs_socket_backlog {
    int64_t input, output;      /* what is left of the sample; the connection subtracts the bytes that pass */
    uint64_t since_ms, idle_ms; /* the time of the sample, and the loop's total idle time then */
    bool awaits_client;         /* set by the connection, for the time until its next report */
};

/* Reports the age of the sample, if there is one. Returns true if a new one can be taken. */
bool gs_socket_backlog_report(struct gs_socket_backlog *backlog, uv_loop_t *loop);
/* The loop must have been configured with UV_METRICS_IDLE_TIME. */
void gs_socket_backlog_sample(struct gs_socket_backlog *backlog, uv_loop_t *loop, size_t input, size_t output);

#endif
