/* Steps are callbacks that let a request wait without holding a thread.
 *
 * A request is handled by a chain of steps, of which the route's handler is the first. A step returns one of:
 *   0           it has succeeded; the most recently scheduled step runs next, or the response is complete;
 *   an error    with `fault` filled in; scheduled steps are dropped, down to one scheduled by gs_step_catch;
 *   GS_PENDING  the value of gs_step_then or of a gs_await_* function, which must be returned at once.
 *
 * A step runs with the request->state that was current when it was scheduled. A chain that several routes share
 * schedules its caller's `next` with gs_step_push, then sets a state of its own. Nothing on a step's stack may be used
 * by a later step or by a command. Steps run on the thread of the protocol handler (front) and must not block, except
 * for disk steps (gs_await_disk). */
#ifndef GS_NODE_SERVICE_STEPS_H
#define GS_NODE_SERVICE_STEPS_H

#include "node/model/timing.h"
#include "node/runtime/gateway/pending_command.h"
#include "node/runtime/gateway/signal.h"
#include "node/service/request/disk_pool.h"
#include "node/service/request/fault.h"

struct gs_request;
struct gs_response;

typedef int (*gs_step_fn)(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

enum { GS_PENDING = 1000, GS_STEPS_MAX = 12 /* the most steps that can be scheduled at once */ };

/* Allocates `size` zeroed bytes for a handler's data in the request's arena, and points request->state to them. Unless
 * NULL, `close` is called with the data when the request's handling ends, whatever the outcome, in reverse order of
 * allocation. */
void *gs_step_state(struct gs_request *request, size_t size, void (*close)(void *state));
/* Creates a command that is freed when the request's handling ends. */
struct gs_command *gs_step_command(struct gs_request *request, enum gs_command_kind kind);

/* Works like gs_step_command, but frees the command of the previous call, so that a loop does not accumulate memory. */
struct gs_command *gs_step_loop_command(struct gs_request *request, enum gs_command_kind kind);

/* Pushes `step` onto the request's stack of callbacks. It runs after the current callback, and all callbacks pushed
 * later, have succeeded. NULL schedules nothing, here and as the `next` of any function in this header. */
void gs_step_push(struct gs_request *request, gs_step_fn step);
/* Schedules the callback `step` like gs_step_push, but it also runs if an earlier callback has failed. It finds that
 * error, or 0, in fault->problem.code. The error is cleared unless `step` returns an error too. */
void gs_step_catch(struct gs_request *request, gs_step_fn step);
/* Continues with `next` without waiting. */
int gs_step_then(struct gs_request *request, gs_step_fn next);

/* Submits a command to the node's state machine (the core). `next` runs when the command has finished, even if
 * command->error is set, and can get it from gs_step_result. This wait cannot be cancelled. */
int gs_await_command(struct gs_request *request, struct gs_command *command, gs_step_fn next);
/* Works like gs_await_command, but an error of the command fails the request. */
int gs_await_success(struct gs_request *request, struct gs_command *command, gs_step_fn next);
/* The command that the request has waited for last. */
struct gs_command *gs_step_result(const struct gs_request *request);
/* Returns command->error, the error of the command as a whole. If it is not 0, also describes it in `fault`. */
int gs_command_fault(const struct gs_command *command, struct gs_fault *fault);

/* Runs `step` as a disk step: a callback that may block on the store. It runs on the thread that serves the request if
 * request->caller has `may_block`, and otherwise on a thread pool. It may end with any gs_await_* call, but must not
 * access request->caller. If `step` is NULL, the most recently scheduled callback runs in this way. */
int gs_await_disk(struct gs_request *request, gs_step_fn step);

/* Why a cancellable wait has ended (request->woken). After GS_WAKE_STOPPING, the next such wait of the request fails
 * with GS_ESHUTDOWN. If the client has left, the wait fails with GS_ETIMEOUT and `next` does not run. */
enum gs_wake_reason { GS_WAKE_SIGNAL, GS_WAKE_DEADLINE, GS_WAKE_STOPPING };

/* Waits until the signal's count is no longer `seen`, or until the monotonic `deadline_ms` (0: none). Cancellable.
 * This wait and gs_await_disk fail with GS_EOVERLOADED when the request's own deadline has passed (deadline.h). */
int gs_await_signal(struct gs_request *request, struct gs_signal *signal, uint64_t seen, uint64_t deadline_ms,
                    gs_step_fn next);
/* Waits for `ms` milliseconds. Cancellable. */
int gs_await_timer(struct gs_request *request, uint32_t ms, gs_step_fn next);

/* Counts the wait that the running step is about to request as `kind`. By default, a disk step counts as loading, and a
 * signal or timer as idle time. */
void gs_step_time_as(struct gs_request *request, enum gs_timing_kind kind);

/* Sends response->body as the next part of a streamed response, preceded by the headers the first time. The body is
 * empty again when `next` runs. Fails with GS_ETIMEOUT if the client has disconnected. A later error ends the stream
 * without an error response. */
int gs_await_output(struct gs_request *request, gs_step_fn next);
/* Waits until the protocol handler has read the request's body, and continues with `next`. Only the routing code calls
 * this function. */
int gs_await_body(struct gs_request *request, gs_step_fn next);

/* The callbacks through which the service tells a protocol handler (front) that a suspended request can continue. */
struct gs_completion {
    /* Called when the request can continue. It can run on any thread with locks held, so it must only schedule
     * gs_service_resume on the thread that serves the request. */
    void (*wake)(void *context);
    void *context;
    /* Returns true if the client has disconnected, even if the request has not been cancelled yet. It runs on a thread
     * of the disk pool, unless the request's caller has `may_block`. May be NULL. */
    bool (*has_left)(void *context);
    /* If set, this is called instead of gs_gateway_submit. It must submit request->steps.command with
     * request->steps.pending, and handle overload. WebSocket connections use it to submit commands in batches. */
    void (*submit)(void *context);
    /* Called when the request's write is committed, and only waits until other regions have stored it. The core bounds
     * the memory of such requests, so the front need not count it as in progress any longer. It runs on the core's
     * thread while the request is suspended, and must not block. May be NULL. */
    void (*awaits_copies)(void *context);
};

/* The remaining declarations serve the code that runs and resumes requests. Route handlers do not need them. */

enum gs_await_kind {
    GS_AWAIT_NONE,
    GS_AWAIT_COMMAND,
    GS_AWAIT_DISK,
    GS_AWAIT_SIGNAL,
    GS_AWAIT_OUTPUT,
    GS_AWAIT_BODY,
    GS_AWAIT_AUDIT /* follows the last step (access/audit.h) */
};

struct gs_scheduled_step {
    gs_step_fn step;
    void *state;
    bool catches;
};

struct gs_steps {
    struct gs_scheduled_step scheduled[GS_STEPS_MAX];
    uint32_t count;
    struct gs_cleanup *cleanups;
    struct gs_command *loop_command; /* owned, or NULL */
    struct gs_completion completion;
    enum gs_await_kind requested;                      /* the wait that the last step has requested */
    enum gs_await_kind waiting;                        /* the wait in progress; only the front's thread uses it */
    enum gs_timing_kind requested_timing, timing_kind; /* how these two waits are counted */
    bool has_requested_timing, is_timed;
    int disk_result;
    bool told_of_stop;
    struct gs_command *command;
    struct gs_pending_command pending;
    struct gs_signal *signal;
    uint64_t seen, deadline_ms;
    struct gs_watcher watcher;
    struct gs_disk_job job;
    struct gs_request *next, **link; /* the links in the list of gs_request_waits */
};

/* The cancellable waits of a service, so that stopping it can end them. */
struct gs_request_waits {
    pthread_mutex_t lock; /* taken before the lock of any signal */
    struct gs_request *first;
    bool stopping;
    struct gs_signal never; /* a signal that is never raised, which timers watch */
};

void gs_request_waits_init(struct gs_request_waits *waits);
void gs_request_waits_stop(struct gs_request_waits *waits);
void gs_request_waits_destroy(struct gs_request_waits *waits);

/* Runs the request's scheduled callbacks (steps); `result` is the result of the previous one. Returns GS_PENDING if the
 * request must wait, with the kind of wait in request->steps.waiting. Otherwise all steps have ended, their data and
 * commands have been released, and the result is 0 or the request's error code. */
int gs_steps_run(struct gs_request *request, int result);
/* Ends the wait that is in progress, and continues like gs_steps_run. */
int gs_steps_resume(struct gs_request *request);
/* Ends the request's wait for a signal or timer early by calling its `wake` callback. Does nothing if the request is in
 * another kind of wait, or was already woken. */
void gs_steps_interrupt(struct gs_request *request);

#endif
