/* Wakes a libuv loop from any thread, whatever claim to a processor that has (priority.h).
 *
 * uv_async_t is for threads of the loop's own kind. It wakes the loop in the middle of uv_async_send, and the loop then
 * spins until the sender has come out of that again (libuv 1.44, uv__async_spin). A sender with less of a claim has
 * just lost its processor to the loop: on a busy machine everything stands still until it gets another one. */
#ifndef GS_NODE_BASE_SYSTEM_WAKE_H
#define GS_NODE_BASE_SYSTEM_WAKE_H

#include <globalstate/error.h>

#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

struct gs_wake {
    uv_poll_t poll; /* to be closed as any handle; its `data` is the owner's */
    int descriptor;
};

/* `woken` calls gs_wake_heard first. 0 or GS_EIO: there is no handle. */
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

/* Any thread, until gs_wake_end. */
static inline void gs_wake_send(const struct gs_wake *wake) {
    (void)eventfd_write(wake->descriptor, 1); /* fails only when it has been told 2^64 times */
}

/* Whatever was sent before is heard. */
static inline void gs_wake_heard(const struct gs_wake *wake) {
    eventfd_t times;
    (void)eventfd_read(wake->descriptor, &times);
}

/* The handle is closed, and nobody sends any more. */
static inline void gs_wake_end(const struct gs_wake *wake) {
    (void)close(wake->descriptor);
}

#endif
