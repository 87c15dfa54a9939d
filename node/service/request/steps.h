/* Steps: how a use case waits without holding a thread.
 *
 * A use case is a chain of steps, of which the route's handler is the first. A step returns one of:
 *   0           it has succeeded; the most recently scheduled step runs next, or the response is complete;
 *   an error    with `fault` filled in; scheduled steps are dropped, down to one scheduled by gs_step_catch;
 *   GS_PENDING  the value of gs_step_then or of a gs_await_* function, which must be returned at once.
 *
 * A step runs with the request->state that was current when it was scheduled. A chain that several use cases share
 * schedules its caller's `next` with gs_step_push, then sets a state of its own. Nothing on a step's stack may be used
 * by a later step or by a command. Steps run on the front's thread and must not block, except for disk steps. */
#ifndef GS_NODE_SERVICE_STEPS_H
#define GS_NODE_SERVICE_STEPS_H

#include "node/runtime/gateway/pending_command.h"
#include "node/runtime/gateway/signal.h"
#include "node/service/request/disk_pool.h"
#include "node/service/request/fault.h"

struct gs_request;
struct gs_response;

typedef int (*gs_step_fn)(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

enum { GS_PENDING = 1000, GS_STEPS_MAX = 12 /* the most steps that can be scheduled at once */ };

/* Allocates a zeroed state in the arena and makes it request->state. Unless NULL, `close` is called with it when the
 * last step has ended, whatever the outcome, newest state first. Returns NULL when out of memory. */
void *gs_step_state(struct gs_request *request, size_t size, void (*close)(void *state));
/* A new command that the request frees when its last step has ended. Returns NULL when out of memory. */
struct gs_command *gs_step_command(struct gs_request *request, enum gs_command_kind kind);

/* Schedules a step to run after the running step, and all that it schedules later, have succeeded. NULL is allowed,
 * here and as every `next` below, and schedules nothing. */
void gs_step_push(struct gs_request *request, gs_step_fn step);
/* Works like gs_step_push, but the step also runs after a failure. It finds the error, or 0, in fault->problem.code.
 * The fault is cleared if the step does not return an error. */
void gs_step_catch(struct gs_request *request, gs_step_fn step);
/* Continues with `next` without waiting. */
int gs_step_then(struct gs_request *request, gs_step_fn next);

/* Hands a command to the core. `next` runs when the core has returned it, even if command->error is set. The command
 * becomes gs_step_result. This wait cannot be cancelled. */
int gs_await_command(struct gs_request *request, struct gs_command *command, gs_step_fn next);
/* Works like gs_await_command, but an error of the command fails the request. A NULL `command` fails it with
 * GS_ENOMEM. */
int gs_await_success(struct gs_request *request, struct gs_command *command, gs_step_fn next);
/* The command that the request has waited for last. */
struct gs_command *gs_step_result(const struct gs_request *request);
/* Returns 0 if the command was carried out as a whole; otherwise its error, as a fault. */
int gs_command_fault(const struct gs_command *command, struct gs_fault *fault);

/* Runs `step` as a disk step: on the front's thread if the caller may block, otherwise on the service's pool. A disk
 * step may block on the store, and may end with any wait. It must not touch the caller. With NULL, the step that
 * was scheduled last is the disk step. */
int gs_await_disk(struct gs_request *request, gs_step_fn step);

/* Why a cancellable wait has ended (request->woken). After GS_WAKE_STOPPING, the next such wait of the request fails
 * with GS_ESHUTDOWN. If the client has left, the wait fails with GS_ETIMEOUT and `next` does not run. */
enum gs_wake_reason { GS_WAKE_SIGNAL, GS_WAKE_DEADLINE, GS_WAKE_STOPPING };

/* Waits until the signal's count is no longer `seen`, or until the monotonic `deadline_ms` (0: none). Cancellable. */
int gs_await_signal(struct gs_request *request, struct gs_signal *signal, uint64_t seen, uint64_t deadline_ms,
                    gs_step_fn next);
/* Waits for `ms` milliseconds. Cancellable. */
int gs_await_timer(struct gs_request *request, uint32_t ms, gs_step_fn next);

/* Makes the response a stream: the front sends the head, if it has not yet, and response->body, which is empty again
 * when `next` runs. Fails with GS_ETIMEOUT if the client has left. An error after this only ends the stream. */
int gs_await_output(struct gs_request *request, gs_step_fn next);
/* Requests the body from the front. Only the router calls this function. */
int gs_await_body(struct gs_request *request, gs_step_fn next);

/* How the service tells a front that a suspended request can continue. */
struct gs_completion {
    /* Any thread may call it, with locks held: it must only schedule gs_service_resume on the front's thread. */
    void (*wake)(void *context);
    void *context;
    /* Optional: true if the client has left, even if the request has not been cancelled yet. A disk step calls it, so
     * for a caller that may not block it runs on a thread of the pool. */
    bool (*has_left)(void *context);
    /* Optional, for pipeline/: replaces gs_gateway_submit of steps.command and steps.pending, and handles overload. */
    void (*submit)(void *context);
};

/* The rest is for the service's entry point. */

enum gs_await_kind { GS_AWAIT_NONE, GS_AWAIT_COMMAND, GS_AWAIT_DISK, GS_AWAIT_SIGNAL, GS_AWAIT_OUTPUT, GS_AWAIT_BODY };

struct gs_scheduled_step {
    gs_step_fn step;
    void *state;
    bool catches;
};

struct gs_steps {
    struct gs_scheduled_step scheduled[GS_STEPS_MAX];
    uint32_t count;
    struct gs_cleanup *cleanups;
    struct gs_completion completion;
    enum gs_await_kind requested; /* the wait that the last step has requested */
    enum gs_await_kind waiting;   /* the wait in progress; only the front's thread uses it */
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

/* Runs steps, given the result of the previous one. Returns GS_PENDING if the request now waits for steps.waiting.
 * Otherwise the last step has ended, states and commands are closed, and the result is 0 or the code of the fault. */
int gs_steps_run(struct gs_request *request, int result);
/* Ends the wait that is in progress, and continues like gs_steps_run. */
int gs_steps_resume(struct gs_request *request);
/* Makes a cancellable wait call the completion now, unless it has done so already. */
void gs_steps_interrupt(struct gs_request *request);

#endif
