/* Wakes a libuv loop from a thread of any priority (priority.h).
 *
 * uv_async_t is subject to priority inversion. It wakes the loop in the middle of uv_async_send, and the loop spins
 * until the sender leaves that function (libuv 1.44, uv__async_spin). If the loop has preempted a lower-priority sender
 * on a busy machine, it stalls until the sender runs again. */
#ifndef GS_NODE_BASE_SYSTEM_WAKE_H
#define GS_NODE_BASE_SYSTEM_WAKE_H

#include <globalstate/error.h>

#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

struct gs_wake {
    uv_poll_t poll; /* The owner closes this handle as usual, and may use its `data`. */
    int descriptor;
};

/* Creates a handle through which other threads can wake `loop`. The loop then calls `woken`, which must first clear the
 * wakeup with gs_wake_heard. Returns 0, or GS_EIO if no handle was created. */
static inline int gs_wake_open(struct gs_wake *wake, uv_loop_t *loop, uv_poll_cb woken) {
    wake->descriptor = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (wake->descriptor >= 0 && uv_poll_init(loop, &wake->poll, wake->descriptor) == 0) {
        (void)uv_poll_start(&wake->poll, UV_READABLE, woken); /* fails only for a handle that is being closed */
        return 0;
    }
    if (wake->descriptor >= 0) {
        (void)close(wake->descriptor);
    }
    return GS_EIO;
}

/* Wakes the loop. Any thread may call this until gs_wake_end. */
static inline void gs_wake_send(const struct gs_wake *wake) {
    (void)eventfd_write(wake->descriptor, 1); /* This fails only after 2^64 pending wakeups. */
}

/* Clears all pending wakeups. */
static inline void gs_wake_heard(const struct gs_wake *wake) {
    eventfd_t times;
    (void)eventfd_read(wake->descriptor, &times);
}

/* Closes the descriptor. The handle must be closed, and all senders must have stopped. */
static inline void gs_wake_end(const struct gs_wake *wake) {
    (void)close(wake->descriptor);
}

#endif
