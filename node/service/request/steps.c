/* A gs_await_* function only records what the step asks for. The wait begins after the step has returned, and always
 * on the front's thread, so a completion can never overtake the step that caused it. */
#include "node/service/request/steps.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/core/log/beat.h"
#include "node/service/access/budget.h"
#include "node/service/access/caller.h"
#include "node/service/access/player.h"
#include "node/service/context.h"
#include "node/service/request/deadline.h"

#include <string.h>

struct gs_cleanup {
    struct gs_cleanup *next;
    void (*close)(void *object);
    void *object;
};

static void add_cleanup(struct gs_request *request, void (*close)(void *object), void *object) {
    struct gs_cleanup *cleanup = gs_arena_alloc(&request->arena, sizeof *cleanup);
    *cleanup = (struct gs_cleanup){.next = request->steps.cleanups, .close = close, .object = object};
    request->steps.cleanups = cleanup;
}

void *gs_step_state(struct gs_request *request, size_t size, void (*close)(void *state)) {
    void *state = gs_arena_alloc(&request->arena, size);
    if (close != NULL) {
        add_cleanup(request, close, state);
    }
    request->state = memset(state, 0, size);
    return state;
}

static void free_command(void *command) {
    gs_command_free(command);
}

struct gs_command *gs_step_command(struct gs_request *request, enum gs_command_kind kind) {
    struct gs_command *command = gs_command_new(kind);
    add_cleanup(request, free_command, command);
    return command;
}

struct gs_command *gs_step_loop_command(struct gs_request *request, enum gs_command_kind kind) {
    gs_command_free(request->steps.loop_command);
    request->steps.loop_command = gs_command_new(kind);
    return request->steps.loop_command;
}

static void schedule(struct gs_request *request, gs_step_fn step, bool catches) {
    struct gs_steps *steps = &request->steps;
    if (step != NULL) {
        GS_ASSERT(steps->count < GS_STEPS_MAX);
        steps->scheduled[steps->count++] =
            (struct gs_scheduled_step){.step = step, .state = request->state, .catches = catches};
    }
}

void gs_step_push(struct gs_request *request, gs_step_fn step) {
    schedule(request, step, false);
}

void gs_step_catch(struct gs_request *request, gs_step_fn step) {
    schedule(request, step, true);
}

static int await(struct gs_request *request, enum gs_await_kind kind, gs_step_fn next) {
    GS_ASSERT(request->steps.requested == GS_AWAIT_NONE);
    gs_step_push(request, next);
    request->steps.requested = kind;
    return GS_PENDING;
}

int gs_step_then(struct gs_request *request, gs_step_fn next) {
    return await(request, GS_AWAIT_NONE, next);
}

static int recall_keys(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    gs_gateway_recall(request->service->gateway, request->steps.command);
    return await(request, GS_AWAIT_COMMAND, NULL);
}

int gs_await_command(struct gs_request *request, struct gs_command *command, gs_step_fn next) {
    GS_ASSERT(command != NULL);
    if (gs_request_is_player(request)) {
        /* The core counts the waits of all fronts together, so the lower limit applies, which is that of HTTP. */
        command->waits_max = gs_players_share(request->service->long_waits.max);
        command->player = request->principal->player_sub;
    }
    request->steps.command = command;
    gs_step_push(request, next);
    if (request->budget.account != NULL) {
        gs_budget_attach(request, command);
    }
    return gs_gateway_must_recall(request->service->gateway, command) ? gs_await_disk(request, recall_keys)
                                                                      : await(request, GS_AWAIT_COMMAND, NULL);
}

int gs_command_fault(const struct gs_command *command, struct gs_fault *fault) {
    if (command->error == 0) {
        return 0;
    }
    gs_fault_set(fault, command->error);
    if (command->problem.code == command->error) {
        fault->problem = command->problem;
    }
    fault->has_stored = command->error == GS_ENOTSTORED;
    fault->stored_count = command->kind == GS_COMMAND_WRITE ? command->result.write.stored_count : 0;
    return command->error;
}

static int check_command(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return gs_command_fault(request->steps.command, fault);
}

int gs_await_success(struct gs_request *request, struct gs_command *command, gs_step_fn next) {
    gs_step_push(request, next);
    return gs_await_command(request, command, check_command);
}

struct gs_command *gs_step_result(const struct gs_request *request) {
    return request->steps.command;
}

int gs_await_disk(struct gs_request *request, gs_step_fn step) {
    GS_ASSERT(step != NULL || request->steps.count > 0);
    return await(request, GS_AWAIT_DISK, step);
}

int gs_await_signal(struct gs_request *request, struct gs_signal *signal, uint64_t seen, uint64_t deadline_ms,
                    gs_step_fn next) {
    request->steps.signal = signal;
    request->steps.seen = seen;
    const uint64_t limit_ms = gs_deadline_ms(request);
    request->steps.deadline_ms = limit_ms != 0 && (deadline_ms == 0 || limit_ms < deadline_ms) ? limit_ms : deadline_ms;
    return await(request, GS_AWAIT_SIGNAL, next);
}

int gs_await_timer(struct gs_request *request, uint32_t ms, gs_step_fn next) {
    return gs_await_signal(request, &request->service->waits.never, 0, gs_mono_ms() + ms, next);
}

void gs_step_time_as(struct gs_request *request, enum gs_timing_kind kind) {
    request->steps.has_requested_timing = true;
    request->steps.requested_timing = kind;
}

int gs_await_output(struct gs_request *request, gs_step_fn next) {
    request->response.streamed = true;
    return await(request, GS_AWAIT_OUTPUT, next);
}

int gs_await_body(struct gs_request *request, gs_step_fn next) {
    return await(request, GS_AWAIT_BODY, next);
}

void gs_request_waits_init(struct gs_request_waits *waits) {
    *waits = (struct gs_request_waits){0};
    pthread_mutex_init(&waits->lock, NULL);
    gs_signal_init(&waits->never);
}

void gs_request_waits_destroy(struct gs_request_waits *waits) {
    GS_ASSERT(waits->first == NULL);
    gs_signal_destroy(&waits->never);
    pthread_mutex_destroy(&waits->lock);
}

void gs_steps_interrupt(struct gs_request *request) {
    struct gs_steps *steps = &request->steps;
    if (steps->waiting == GS_AWAIT_SIGNAL && gs_signal_unwatch(steps->signal, &steps->watcher)) {
        steps->completion.wake(steps->completion.context);
    }
}

/* A woken request cannot leave the list, and so cannot change or be freed, until the lock is released. */
void gs_request_waits_stop(struct gs_request_waits *waits) {
    pthread_mutex_lock(&waits->lock);
    waits->stopping = true;
    for (struct gs_request *request = waits->first; request != NULL; request = request->steps.next) {
        gs_steps_interrupt(request);
    }
    pthread_mutex_unlock(&waits->lock);
}

static int fail_cancelled(struct gs_request *request) {
    return gs_problem_set(&request->fault.problem, GS_ETIMEOUT, NULL,
                          "the client closed the connection while the request was waiting");
}

static int end_signal_wait(struct gs_request *request, bool stopping) {
    struct gs_steps *steps = &request->steps;
    if (request->cancelled) {
        return fail_cancelled(request);
    }
    if (!stopping && !gs_signal_is_closed(steps->signal)) {
        request->woken = gs_signal_count(steps->signal) != steps->seen ? GS_WAKE_SIGNAL : GS_WAKE_DEADLINE;
        return gs_deadline_check(request);
    }
    bool repeated = steps->told_of_stop;
    request->woken = GS_WAKE_STOPPING;
    steps->told_of_stop = true;
    return repeated ? gs_fault_set(&request->fault, GS_ESHUTDOWN) : 0;
}

static int begin_signal_wait(struct gs_request *request) {
    struct gs_steps *steps = &request->steps;
    struct gs_request_waits *waits = &request->service->waits;
    steps->watcher = (struct gs_watcher){.wake = steps->completion.wake, .context = steps->completion.context};
    pthread_mutex_lock(&waits->lock);
    bool stopping = waits->stopping;
    bool suspends = !stopping && !request->cancelled && gs_signal_watch(steps->signal, steps->seen, &steps->watcher);
    if (suspends) {
        steps->next = waits->first;
        steps->link = &waits->first;
        if (steps->next != NULL) {
            steps->next->steps.link = &steps->next;
        }
        waits->first = request;
    }
    pthread_mutex_unlock(&waits->lock);
    return suspends ? GS_PENDING : end_signal_wait(request, stopping);
}

/* Returns whether the service is stopping. */
static bool leave_waits(struct gs_request *request) {
    struct gs_steps *steps = &request->steps;
    struct gs_request_waits *waits = &request->service->waits;
    pthread_mutex_lock(&waits->lock);
    *steps->link = steps->next;
    if (steps->next != NULL) {
        steps->next->steps.link = steps->link;
    }
    bool stopping = waits->stopping;
    pthread_mutex_unlock(&waits->lock);
    return stopping;
}

/* Runs the step that was scheduled last. Afterwards the fault is set if, and only if, the step has failed. */
static int run_next(struct gs_request *request) {
    struct gs_scheduled_step next = request->steps.scheduled[--request->steps.count];
    struct gs_fault *fault = &request->fault;
    request->state = next.state;
    int result = next.step(request, &request->response, fault);
    GS_ASSERT(result == GS_PENDING || request->steps.requested == GS_AWAIT_NONE);
    if (result != 0 && result != GS_PENDING) {
        return fault->problem.code != 0 ? fault->problem.code : gs_fault_set(fault, result);
    }
    if (fault->problem.code != 0) {
        *fault = (struct gs_fault){0};
    }
    return result;
}

static bool is_recall_next(const struct gs_request *request) {
    return request->steps.scheduled[request->steps.count - 1].step == recall_keys;
}

/* A step's own work, such as the plan of a large rollback, postpones the deadline. No attempt would succeed otherwise.
 */
static int run_blocking(struct gs_request *request) {
    const uint64_t begun_ms = request->deadline_ms != 0 && !is_recall_next(request) ? gs_mono_ms() : 0;
    const int result = run_next(request);
    request->deadline_ms += begun_ms != 0 && request->deadline_ms != 0 ? gs_mono_ms() - begun_ms : 0;
    return result;
}

static void run_on_pool(void *context) {
    struct gs_request *request = context;
    struct gs_account *account = request->budget.account;
    const uint64_t begun_us = account != NULL ? gs_busy_us() : 0;
    /* The step that follows the recall of keys relies on a command that has run, and the core checks that one. */
    const int error = is_recall_next(request) ? 0 : gs_deadline_check(request);
    request->steps.disk_result = error != 0 ? error : run_blocking(request);
    if (account != NULL) {
        gs_account_charge_time(account, gs_busy_us() - begun_us);
    }
    request->steps.completion.wake(request->steps.completion.context);
}

/* If the pool cannot start a single thread, the step runs here, so that this wait never fails. */
static int begin_disk_wait(struct gs_request *request) {
    request->steps.job = (struct gs_disk_job){.run = run_on_pool, .context = request};
    bool suspends =
        !request->caller->may_block && gs_disk_pool_submit(request->service->disk_pool, &request->steps.job) == 0;
    return suspends ? GS_PENDING : 0;
}

static void on_awaiting_copies(struct gs_pending_command *pending) {
    struct gs_request *request = (struct gs_request *)((char *)pending - offsetof(struct gs_request, steps.pending));
    gs_player_leave_share(&request->claim);
    if (request->steps.completion.awaits_copies != NULL) {
        request->steps.completion.awaits_copies(request->steps.completion.context);
    }
}

/* The core continues the timing of a command, and what follows its response is a wait for the front's thread. The body
 * of a WebSocket request has arrived already. */
static void begin_timing(struct gs_request *request) {
    static const enum gs_timing_kind usual[] = {[GS_AWAIT_COMMAND] = GS_TIMING_QUEUE,
                                                [GS_AWAIT_DISK] = GS_TIMING_LOAD,
                                                [GS_AWAIT_SIGNAL] = GS_TIMING_IDLE,
                                                [GS_AWAIT_OUTPUT] = GS_TIMING_CLIENT,
                                                [GS_AWAIT_BODY] = GS_TIMING_CLIENT};
    struct gs_steps *steps = &request->steps;
    steps->is_timed = steps->waiting != GS_AWAIT_BODY || !gs_request_is_pipelined(request);
    steps->timing_kind = steps->has_requested_timing ? steps->requested_timing : usual[steps->waiting];
    steps->has_requested_timing = false;
    if (steps->is_timed) {
        request->has_waited = true;
        gs_timing_lap(&request->timing, GS_TIMING_WORK);
    }
}

static void end_timing(struct gs_request *request) {
    gs_timing_lap(&request->timing, request->steps.timing_kind);
    if (request->steps.waiting == GS_AWAIT_COMMAND) {
        request->steps.command->timing = NULL;
        gs_request_note_subjects(request, request->steps.command);
    }
}

/* GS_PENDING, or the result of a wait that has ended at once. */
static int begin_wait(struct gs_request *request) {
    struct gs_steps *steps = &request->steps;
    steps->waiting = steps->requested;
    steps->requested = GS_AWAIT_NONE;
    if (steps->waiting != GS_AWAIT_NONE) {
        begin_timing(request);
    }
    switch (steps->waiting) {
    case GS_AWAIT_COMMAND:
        steps->command->timing = &request->timing;
        steps->command->deadline_mono_ms = gs_deadline_ms(request);
        steps->pending =
            (struct gs_pending_command){.done = steps->completion.wake, .context = steps->completion.context};
        steps->pending.awaits_copies = on_awaiting_copies;
        steps->command->is_independent = gs_beat_is_quiet(request->caller->previous_request_us, request->begun_us);
        if (steps->completion.submit != NULL) {
            steps->completion.submit(steps->completion.context);
            return GS_PENDING;
        }
        return gs_gateway_submit(request->service->gateway, steps->command, &steps->pending) ? GS_PENDING : 0;
    case GS_AWAIT_DISK:
        return begin_disk_wait(request);
    case GS_AWAIT_SIGNAL:
        return begin_signal_wait(request);
    case GS_AWAIT_OUTPUT:
        return request->cancelled ? fail_cancelled(request) : GS_PENDING;
    case GS_AWAIT_BODY:
        return GS_PENDING;
    default:
        return 0;
    }
}

static void clean_up(struct gs_request *request) {
    for (struct gs_cleanup *cleanup = request->steps.cleanups; cleanup != NULL; cleanup = cleanup->next) {
        cleanup->close(cleanup->object);
    }
    request->steps.cleanups = NULL;
    gs_command_free(request->steps.loop_command);
    request->steps.loop_command = NULL;
    gs_view_release(request->view);
    request->view = NULL;
    gs_command_free(request->origins);
    request->origins = NULL;
}

int gs_steps_run(struct gs_request *request, int result) {
    struct gs_steps *steps = &request->steps;
    for (;;) {
        result = result == GS_PENDING ? begin_wait(request) : result;
        if (result == GS_PENDING) {
            return result;
        }
        request->is_shed = request->is_shed || (steps->waiting == GS_AWAIT_COMMAND && steps->command->is_shed);
        const bool reads_here = steps->waiting == GS_AWAIT_DISK && request->caller->may_block;
        const enum gs_timing_kind kind = steps->timing_kind;
        if (steps->is_timed) {
            steps->is_timed = false;
            end_timing(request);
        }
        steps->waiting = GS_AWAIT_NONE;
        while (result != 0 && steps->count > 0 && !steps->scheduled[steps->count - 1].catches) {
            steps->count--;
        }
        if (steps->count == 0) {
            clean_up(request);
            return result;
        }
        result = request->caller->may_block ? run_blocking(request) : run_next(request);
        if (reads_here) {
            gs_timing_lap(&request->timing, kind);
        }
    }
}

static int end_wait(struct gs_request *request) {
    switch (request->steps.waiting) {
    case GS_AWAIT_DISK:
        return request->steps.disk_result;
    case GS_AWAIT_SIGNAL:
        return end_signal_wait(request, leave_waits(request));
    case GS_AWAIT_OUTPUT:
        request->response.body.length = 0;
        return request->cancelled ? fail_cancelled(request) : 0;
    case GS_AWAIT_BODY:
        return request->fault.problem.code;
    default:
        return 0;
    }
}

int gs_steps_resume(struct gs_request *request) {
    GS_ASSERT(request->steps.waiting != GS_AWAIT_NONE);
    return gs_steps_run(request, end_wait(request));
}
