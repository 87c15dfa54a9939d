#include "node/service/pipeline/pipeline.h"

#include "node/base/clock.h"
#include "node/base/local_memory.h"
#include "node/base/system/queue_delay.h"
#include "node/service/access/account.h"
#include "node/service/access/player.h"
#include "node/service/context.h"
#include "node/service/pipeline/envelope.h"
#include "node/service/pipeline/footprint.h"
#include "node/service/pipeline/ordering.h"
#include "node/service/pipeline/outbox.h"
#include "node/service/route.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum {
    NAME_BYTES = 128,          /* charged for the queue of each aggregate that a request names */
    LOCAL_BYTES = 2048,        /* hold the message and the arena of a typical request */
    SPARE_MAX = 512,           /* calls that are kept for reuse */
    COMPLETIONS_MAX = 128,     /* calls that resume at once; the front then sends their responses */
    PLAYER_OUTBOX_MAX = 65536, /* bytes at which input stops; it bounds the rejections, which no budget can */
    RETRY_MS = 1,              /* while the gateway rejects commands */
    DEADLINE_STEP_MS = 2,      /* the least time between two scans of the deadlines */
    SHED_STEP_MS = 20,         /* the same for the commands that the gateway has not accepted */
    METER_MS = 250,            /* the gateway's rate is measured for at least this long */
    PATIENCE_SHARE = 4,        /* such a command waits for this share of its deadline */
    FULL_PATIENCE_SHARE = 32   /* or for this one, while later requests age unseen in the socket */
};

/* One request, or one deferred message. */
struct call {
    struct gs_ordering_member member; /* first, so that on_ready can find the call */
    struct gs_pipeline *pipeline;
    LIST_ENTRY(call) of_pipeline;
    LIST_ENTRY(call) of_timed;
    STAILQ_ENTRY(call) queued; /* in at most one of the queues */
    enum {
        CALL_NEW,       /* not submitted to the service yet */
        CALL_SUSPENDED, /* waits for its completion, or is queued after it */
        CALL_RETURNED   /* the core has returned its write, which waits in its queue */
    } state;
    struct gs_message_handler deferred; /* `handle` is NULL for a request */
    bool is_timed;
    bool is_take;
    bool has_written; /* it has submitted a write command */
    atomic_bool client_left;
    size_t size;      /* charged to the pipeline */
    uint8_t *message; /* a copy, in `local` */
    size_t message_length;
    struct gs_caller caller;
    struct gs_request request;
    struct gs_envelope envelope;
    struct gs_local_memory local; /* for the message and the request */
    alignas(max_align_t) uint8_t block[LOCAL_BYTES];
};

STAILQ_HEAD(call_queue, call);
LIST_HEAD(call_list, call);

struct gs_pipeline {
    struct gs_pipelines *all;
    void *owner;
    bool packed, cancelled, closed;
    bool ends_takes, rejects;
    size_t deferred_size; /* the part of `size` that deferred messages have */
    uint32_t count;
    size_t size;         /* the total size of the calls */
    uint64_t request_us; /* the connection's gs_caller.request_us, of which each call has only a copy */
    struct call_list calls;
    struct call_queue stalled; /* could run, but the client is not reading its responses */
    struct gs_outbox outbox;
    struct gs_account *account; /* a player's account, or NULL */
    struct gs_unsent unsent;    /* the outbox */
};

struct gs_pipelines {
    struct gs_service *service;
    struct gs_pipelines_config config;
    struct gs_ordering ordering;
    uint64_t count; /* the number of calls */
    struct call_queue runnable;
    struct call_queue outgoing; /* have a command for the gateway */
    struct call_list timed;     /* suspended with a deadline */
    uint64_t deadline_ms;       /* monotonic: when `timed` is scanned next; 0: never */
    uint64_t now_ms;            /* monotonic, during gs_pipelines_work */
    uint64_t give_up_ms;        /* monotonic: until then rejected commands are retried; 0: the last one was accepted */
    uint64_t shed_ms;           /* monotonic: when `outgoing` may be scanned again */
    uint64_t outgoing_count;
    /* The commands that the gateway has accepted since `metered_ms`, while others had to wait. */
    uint64_t metered_count, metered_ms;
    struct call_list spare;
    uint32_t spare_count;
    struct gs_buffer scratch;
    struct gs_buffer spare_outbox;

    pthread_mutex_t lock;
    struct call_queue completed; /* guarded by the lock */
};

static void on_ready(struct gs_ordering_member *member) {
    struct call *call = (struct call *)member;
    STAILQ_INSERT_TAIL(&call->pipeline->all->runnable, call, queued);
}

/* `notify` is called with the lock held, so the front cannot finish the call and shut down before it has returned. */
static void on_completion(void *context) {
    struct call *call = context;
    struct gs_pipelines *all = call->pipeline->all;
    pthread_mutex_lock(&all->lock);
    bool is_first = STAILQ_EMPTY(&all->completed);
    STAILQ_INSERT_TAIL(&all->completed, call, queued);
    if (is_first) {
        all->config.notify(all->config.context);
    }
    pthread_mutex_unlock(&all->lock);
}

static bool has_left(void *context) {
    struct call *call = context;
    return atomic_load(&call->client_left);
}

/* The gateway takes such a command during an overload, so it passes the others. */
static bool asks_for_heir(const struct gs_command *command) {
    return command->kind == GS_COMMAND_READ && command->request.read.region.length > 0;
}

/* The command is request.steps.command. It joins the queue before gs_ordering_submit can release its successor. */
static void on_command(void *context) {
    struct call *call = context;
    struct gs_pipelines *all = call->pipeline->all;
    struct gs_command *command = call->request.steps.command;
    all->outgoing_count++;
    if (asks_for_heir(command)) {
        STAILQ_INSERT_HEAD(&all->outgoing, call, queued);
        return;
    }
    STAILQ_INSERT_TAIL(&all->outgoing, call, queued);
    if (command->kind == GS_COMMAND_WRITE) {
        call->has_written = true;
        command->request.write.order = gs_ordering_submit(&all->ordering, &call->member);
    }
}

struct gs_pipelines *gs_pipelines_new(struct gs_service *service, const struct gs_pipelines_config *config) {
    struct gs_pipelines *all = calloc(1, sizeof *all);
    all->service = service;
    all->config = *config;
    gs_ordering_open(&all->ordering, on_ready);
    STAILQ_INIT(&all->runnable);
    STAILQ_INIT(&all->outgoing);
    STAILQ_INIT(&all->completed);
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

void gs_pipelines_free(struct gs_pipelines *pipelines) {
    if (pipelines != NULL) {
        GS_ASSERT(pipelines->count == 0);
        for (struct call *call = LIST_FIRST(&pipelines->spare), *next; call != NULL; call = next) {
            next = LIST_NEXT(call, of_pipeline);
            free(call);
        }
        gs_ordering_close(&pipelines->ordering);
        gs_buffer_close(&pipelines->scratch);
        gs_buffer_close(&pipelines->spare_outbox);
        pthread_mutex_destroy(&pipelines->lock);
        free(pipelines);
    }
}

bool gs_pipelines_busy(const struct gs_pipelines *pipelines) {
    return pipelines->count > 0;
}

static void free_call(struct call *call) {
    struct gs_pipeline *pipeline = call->pipeline;
    struct gs_pipelines *all = pipeline->all;
    gs_ordering_leave(&all->ordering, &call->member);
    gs_memory_free(&call->local.memory, call->message, call->message_length);
    gs_caller_close(&call->caller);
    LIST_REMOVE(call, of_pipeline);
    all->count--;
    pipeline->count--;
    pipeline->size -= call->size;
    if (all->spare_count < SPARE_MAX) {
        all->spare_count++;
        LIST_INSERT_HEAD(&all->spare, call, of_pipeline);
    } else {
        free(call);
    }
    if (pipeline->closed && pipeline->count == 0) {
        free(pipeline);
    }
}

static void discard(struct call *call) {
    gs_player_release(&call->request.claim);
    gs_arena_close(&call->request.arena);
    free_call(call);
}

static void count_unsent(struct gs_pipeline *pipeline) {
    if (pipeline->account != NULL) {
        gs_unsent_set(&pipeline->unsent, pipeline->account, gs_outbox_size(&pipeline->outbox));
    }
}

static void respond(struct call *call) {
    struct gs_pipeline *pipeline = call->pipeline;
    if (!pipeline->cancelled) {
        gs_outbox_borrow(&pipeline->outbox, &pipeline->all->spare_outbox);
        const size_t begin = gs_outbox_begin(&pipeline->outbox);
        gs_envelope_write_response(&call->request, call->envelope.id, pipeline->packed, &pipeline->all->scratch,
                                   &pipeline->outbox.bytes);
        gs_outbox_end(&pipeline->outbox, begin);
        count_unsent(pipeline);
        pipeline->all->config.wake(pipeline->owner);
    }
    gs_service_release(&call->request);
    free_call(call);
}

static void watch_deadline(struct call *call) {
    struct gs_pipelines *all = call->pipeline->all;
    const uint64_t deadline_ms = gs_service_deadline(&call->request);
    if (deadline_ms != 0) {
        call->is_timed = true;
        LIST_INSERT_HEAD(&all->timed, call, of_timed);
        all->deadline_ms = all->deadline_ms == 0 || deadline_ms < all->deadline_ms ? deadline_ms : all->deadline_ms;
    }
}

static void forget_deadline(struct call *call) {
    if (call->is_timed) {
        call->is_timed = false;
        LIST_REMOVE(call, of_timed);
    }
}

/* Client libraries write null for a missing body. */
static void supply_body(struct call *call) {
    struct gs_request *request = &call->request;
    bool is_optional = request->route->may_lack_it || request->method == GS_METHOD_DELETE;
    request->body = call->envelope.body_is_null && is_optional ? (struct gs_slice){0} : call->envelope.body;
}

static void proceed(struct call *call, enum gs_request_status status) {
    for (; status == GS_REQUEST_NEEDS_BODY; status = gs_service_resume(&call->request)) {
        supply_body(call);
    }
    GS_ASSERT(status != GS_REQUEST_HAS_OUTPUT); /* a stream needs an Accept header, which the envelope drops */
    if (status == GS_REQUEST_DONE) {
        respond(call);
    } else {
        call->state = CALL_SUSPENDED;
        watch_deadline(call);
    }
}

static bool is_out_of_order(const struct call *call) {
    const struct gs_command *command = call->request.steps.command;
    return call->request.steps.waiting == GS_AWAIT_COMMAND && command->kind == GS_COMMAND_WRITE &&
           command->request.write.order.is_early;
}

static void handle_deferred(struct call *call) {
    struct gs_pipeline *pipeline = call->pipeline;
    if (!pipeline->cancelled) {
        call->deferred.handle(call->deferred.context, gs_slice_make(call->message, call->message_length));
        pipeline->all->config.wake(pipeline->owner);
    }
    pipeline->deferred_size -= call->size;
    free_call(call);
}

static bool is_unwanted(const struct call *call) {
    return (call->pipeline->rejects && !call->has_written) || (call->pipeline->ends_takes && call->is_take);
}

/* Returns how long a new command is expected to wait for the gateway, or 0 if that is unknown. */
static uint64_t expected_wait_ms(const struct gs_pipelines *all) {
    const uint64_t metered_ms = all->metered_ms != 0 ? all->now_ms - all->metered_ms : 0;
    return metered_ms >= METER_MS ? all->outgoing_count * metered_ms / (all->metered_count + 1) : 0;
}

/* A write that is returned after a cancellation or rejection fails with the error that the core has set. */
static void run(struct call *call) {
    struct gs_pipeline *pipeline = call->pipeline;
    const struct gs_completion completion = {
        .wake = on_completion, .has_left = has_left, .submit = on_command, .context = call};
    if (call->deferred.handle != NULL) {
        handle_deferred(call);
    } else if (call->state == CALL_NEW && pipeline->cancelled) {
        discard(call);
    } else if (call->state == CALL_NEW) {
        if (is_unwanted(call) && call->request.fault.problem.code == 0) {
            (void)gs_problem_set(&call->request.fault.problem, GS_ETIMEOUT, NULL,
                                 "the connection closed before the request could start");
        }
        call->request.expected_wait_ms = expected_wait_ms(pipeline->all);
        call->caller.request_us = pipeline->request_us;
        pipeline->request_us = call->request.begun_us;
        proceed(call, gs_service_submit(pipeline->all->service, &call->caller, &call->request, completion));
    } else if (pipeline->cancelled || pipeline->rejects || !is_out_of_order(call)) {
        proceed(call, gs_service_resume(&call->request));
    } else if (call->state == CALL_RETURNED) {
        call->state = CALL_SUSPENDED;
        on_command(call);
    } else {
        call->state = CALL_RETURNED;
        gs_ordering_return(&pipeline->all->ordering, &call->member);
    }
}

/* A small read can have a large response, so the size of the queue is checked before each request runs. A write that
 * has started always finishes, because its audit entry must not depend on the client. */
static void run_all(struct gs_pipelines *all) {
    while (!STAILQ_EMPTY(&all->runnable)) {
        struct call *call = STAILQ_FIRST(&all->runnable);
        struct gs_pipeline *pipeline = call->pipeline;
        STAILQ_REMOVE_HEAD(&all->runnable, queued);
        forget_deadline(call);
        bool must_finish = call->member.is_write && call->state != CALL_NEW;
        if (gs_outbox_size(&pipeline->outbox) >= GS_PIPELINE_BYTES_MAX && !must_finish) {
            STAILQ_INSERT_TAIL(&pipeline->stalled, call, queued);
        } else {
            run(call);
        }
    }
}

/* Call when the gateway makes a command wait. Older counts weigh less. */
static void meter_gateway(struct gs_pipelines *all) {
    if (all->metered_ms == 0) {
        all->metered_ms = all->now_ms;
        all->metered_count = 0;
    } else if (all->now_ms - all->metered_ms > 2 * (uint64_t)METER_MS) {
        all->metered_ms += (all->now_ms - all->metered_ms) / 2;
        all->metered_count /= 2;
    }
}

/* Rejects the commands that have waited for the gateway so long that their deadline is at risk. */
static void shed_commands(struct gs_pipelines *all) {
    struct call_queue waiting = STAILQ_HEAD_INITIALIZER(waiting);
    STAILQ_CONCAT(&waiting, &all->outgoing);
    all->shed_ms = all->now_ms + SHED_STEP_MS;
    while (!STAILQ_EMPTY(&waiting)) {
        struct call *call = STAILQ_FIRST(&waiting);
        struct gs_command *command = call->request.steps.command;
        const uint64_t begun_ms = call->request.begun_us / 1000;
        const uint64_t share = gs_pipeline_is_full(call->pipeline) ? FULL_PATIENCE_SHARE : PATIENCE_SHARE;
        STAILQ_REMOVE_HEAD(&waiting, queued);
        if (command->deadline_mono_ms != 0 &&
            all->now_ms >= begun_ms + (command->deadline_mono_ms - begun_ms) / share) {
            command->error = gs_command_shed(command);
            all->outgoing_count--;
            STAILQ_INSERT_TAIL(&all->runnable, call, queued);
        } else {
            STAILQ_INSERT_TAIL(&all->outgoing, call, queued);
        }
    }
}

/* Overload is backpressure here: the commands wait in their order, and so the connections fill up. */
static void submit_commands(struct gs_pipelines *all) {
    while (!STAILQ_EMPTY(&all->outgoing)) {
        struct call *call = STAILQ_FIRST(&all->outgoing);
        struct gs_steps *steps = &call->request.steps;
        const bool is_exempt = asks_for_heir(steps->command);
        STAILQ_REMOVE_HEAD(&all->outgoing, queued); /* first: the completion may come at once, and uses the link */
        steps->pending.waiting.will_retry =
            steps->command->player.length == 0 && /* it would hold up those of servers */
            (all->give_up_ms == 0 || all->now_ms < all->give_up_ms);
        if (gs_gateway_submit(all->service->gateway, steps->command, &steps->pending)) {
            all->outgoing_count--;
            all->metered_count++;
            all->give_up_ms = is_exempt ? all->give_up_ms : 0;
            continue;
        }
        if (steps->command->error == GS_EOVERLOADED && steps->pending.waiting.will_retry) {
            all->give_up_ms = all->give_up_ms != 0 ? all->give_up_ms : all->now_ms + GS_PIPELINE_OVERLOAD_MS;
            gs_queue_delay_note(GS_QUEUE_WEBSOCKET, call->request.begun_us / 1000, all->now_ms);
            STAILQ_INSERT_HEAD(&all->outgoing, call, queued);
            meter_gateway(all);
            if (all->now_ms >= all->shed_ms) {
                shed_commands(all);
            }
            return;
        }
        all->outgoing_count--;
        STAILQ_INSERT_TAIL(&all->runnable, call, queued);
    }
    if (all->now_ms > all->shed_ms + METER_MS) {
        all->metered_ms = 0; /* nothing has had to wait lately */
    }
}

static void expire(struct gs_pipelines *all) {
    uint64_t next_ms = UINT64_MAX;
    for (struct call *call = LIST_FIRST(&all->timed), *next; call != NULL; call = next) {
        const uint64_t deadline_ms = gs_service_deadline(&call->request);
        next = LIST_NEXT(call, of_timed);
        if (deadline_ms <= all->now_ms) {
            forget_deadline(call);
            gs_service_expire(&call->request);
        } else if (deadline_ms < next_ms) {
            next_ms = deadline_ms;
        }
    }
    const uint64_t earliest_ms = all->now_ms + DEADLINE_STEP_MS;
    all->deadline_ms = next_ms == UINT64_MAX ? 0 : next_ms > earliest_ms ? next_ms : earliest_ms;
}

/* Returns true if completed calls are left. */
static bool take_completed(struct gs_pipelines *all) {
    pthread_mutex_lock(&all->lock);
    for (int i = 0; i < COMPLETIONS_MAX && !STAILQ_EMPTY(&all->completed); i++) {
        struct call *call = STAILQ_FIRST(&all->completed);
        STAILQ_REMOVE_HEAD(&all->completed, queued);
        STAILQ_INSERT_TAIL(&all->runnable, call, queued);
    }
    const bool has_more = !STAILQ_EMPTY(&all->completed);
    pthread_mutex_unlock(&all->lock);
    return has_more;
}

int64_t gs_pipelines_work(struct gs_pipelines *pipelines) {
    if (pipelines->count == 0) {
        pipelines->metered_ms = 0;
        return -1;
    }
    pipelines->now_ms = gs_mono_ms();
    if (pipelines->deadline_ms != 0 && pipelines->now_ms >= pipelines->deadline_ms) {
        expire(pipelines);
    }
    const bool has_more = take_completed(pipelines);
    do {
        run_all(pipelines);
        submit_commands(pipelines);
    } while (!STAILQ_EMPTY(&pipelines->runnable));
    if (has_more) {
        return 0;
    }
    if (!STAILQ_EMPTY(&pipelines->outgoing)) {
        return RETRY_MS;
    }
    const uint64_t deadline_ms = pipelines->deadline_ms;
    return deadline_ms == 0 ? -1 : deadline_ms > pipelines->now_ms ? (int64_t)(deadline_ms - pipelines->now_ms) : 0;
}

struct gs_pipeline *gs_pipeline_open(struct gs_pipelines *pipelines, struct gs_account *account, bool packed,
                                     void *owner) {
    struct gs_pipeline *pipeline = malloc(sizeof *pipeline);
    *pipeline = (struct gs_pipeline){.all = pipelines, .account = account, .owner = owner, .packed = packed};
    STAILQ_INIT(&pipeline->stalled);
    return pipeline;
}

static void unstall(struct gs_pipeline *pipeline) {
    if (!STAILQ_EMPTY(&pipeline->stalled)) {
        STAILQ_CONCAT(&pipeline->all->runnable, &pipeline->stalled);
        pipeline->all->config.notify(pipeline->all->config.context);
    }
}

static void end_waits(struct gs_pipeline *pipeline) {
    for (struct call *call = LIST_FIRST(&pipeline->calls); call != NULL; call = LIST_NEXT(call, of_pipeline)) {
        if (call->state != CALL_NEW && (pipeline->cancelled || is_unwanted(call))) {
            atomic_store(&call->client_left, true);
            gs_service_cancel(&call->request);
        }
    }
}

void gs_pipeline_end_takes(struct gs_pipeline *pipeline) {
    pipeline->ends_takes = true;
    end_waits(pipeline);
}

void gs_pipeline_reject_waiting(struct gs_pipeline *pipeline) {
    pipeline->rejects = true;
    end_waits(pipeline);
}

/* Queued calls are discarded when they become ready. */
void gs_pipeline_cancel(struct gs_pipeline *pipeline) {
    pipeline->cancelled = true;
    gs_outbox_close(&pipeline->outbox);
    count_unsent(pipeline);
    unstall(pipeline);
    end_waits(pipeline);
}

void gs_pipeline_close(struct gs_pipeline *pipeline) {
    if (pipeline != NULL) {
        gs_pipeline_cancel(pipeline);
        pipeline->closed = true;
        if (pipeline->count == 0) {
            free(pipeline);
        }
    }
}

/* Only the members before `request` are cleared; the rest is large, and is initialized by its readers. */
static struct call *new_call(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice value) {
    struct call *call = LIST_FIRST(&pipeline->all->spare);
    if (call != NULL) {
        pipeline->all->spare_count--;
        LIST_REMOVE(call, of_pipeline);
    } else {
        call = malloc(sizeof *call);
    }
    memset(call, 0, offsetof(struct call, request));
    gs_local_memory_init(&call->local, call->block, sizeof call->block);
    call->message = gs_memory_alloc(&call->local.memory, value.length);
    call->message_length = value.length;
    memcpy(call->message, value.bytes, value.length);
    call->pipeline = pipeline;
    call->size = value.length;
    call->caller = *caller;
    gs_credentials_retain(caller->credentials);
    LIST_INSERT_HEAD(&pipeline->calls, call, of_pipeline);
    pipeline->size += call->size;
    pipeline->count++;
    pipeline->all->count++;
    return call;
}

/* A player's request is in progress while it waits for earlier requests. Half of the core's queue is left for HTTP. */
static void admit_player(struct call *call) {
    const struct gs_principal *principal = gs_caller_principal(&call->caller);
    struct gs_problem *problem = &call->request.fault.problem;
    if (principal->player && problem->code == 0 && gs_player_check_size(call->message_length, problem) == 0) {
        (void)gs_player_claim(call->pipeline->all->service->player_quotas, principal->subject,
                              GS_PLAYER_PIPELINED_REQUEST, GS_CORE_COMMANDS_MAX / 2, &call->request.claim, problem);
    }
}

/* A request that is rejected before routing names no aggregate. It still counts toward the rate limits. */
static void enter_lanes(struct call *call) {
    struct gs_pipeline *pipeline = call->pipeline;
    struct gs_request *request = &call->request;
    struct gs_footprint footprint = {0};
    if (request->fault.problem.code != 0 || gs_footprint_find(request, call->envelope.body, &footprint) != 0) {
        (void)gs_caller_limit(pipeline->all->service, &call->caller, &request->fault);
    }
    call->is_take = footprint.is_take;
    call->member.is_write = footprint.is_write;
    call->member.reads_first = footprint.reads_first;
    if (footprint.count > 1) {
        call->size += (size_t)footprint.count * NAME_BYTES;
        pipeline->size += (size_t)footprint.count * NAME_BYTES;
    }
    gs_ordering_join(&pipeline->all->ordering, pipeline, &call->member, footprint.names, footprint.count);
}

void gs_pipeline_receive(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice value) {
    struct gs_problem problem;
    struct call *call = new_call(pipeline, caller, value);
    int error = gs_envelope_read(call->message, value.length, pipeline->packed, &call->envelope, &problem);
    if (call->envelope.id.length == 0) {
        gs_pipeline_send_error(pipeline, &problem);
        free_call(call);
        return;
    }
    gs_request_init(&call->request, &call->envelope.head, &call->local.memory);
    if (error != 0) {
        call->request.fault.problem = problem;
    }
    admit_player(call);
    enter_lanes(call);
    run_all(pipeline->all);
}

void gs_pipeline_defer(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice message,
                       const struct gs_read_key *names, uint32_t count, struct gs_message_handler handler) {
    if (count == 0) {
        handler.handle(handler.context, message);
        return;
    }
    struct call *call = new_call(pipeline, caller, message);
    const size_t overhead = sizeof *call + (size_t)count * NAME_BYTES;
    call->deferred = handler;
    call->size += overhead;
    pipeline->size += overhead;
    gs_ordering_join(&pipeline->all->ordering, pipeline, &call->member, names, count);
    pipeline->deferred_size += call->size;
    run_all(pipeline->all);
}

void gs_pipeline_visit_queues(const struct gs_pipeline *pipeline,
                              void (*visit)(void *context, struct gs_slice type, struct gs_slice id), void *context) {
    for (const struct call *call = LIST_FIRST(&pipeline->calls); call != NULL; call = LIST_NEXT(call, of_pipeline)) {
        for (uint32_t i = 0; i < call->member.place_count; i++) {
            if (call->member.places[i].next == NULL) {
                const struct gs_read_key name = gs_ordering_queue_name(call->member.places[i].queue);
                visit(context, name.aggregate_type, name.aggregate_id);
            }
        }
    }
}

bool gs_pipeline_is_full(const struct gs_pipeline *pipeline) {
    return pipeline->count >= GS_PIPELINE_REQUESTS_MAX || pipeline->deferred_size >= GS_PIPELINE_DEFERRED_MAX ||
           (pipeline->account != NULL && gs_outbox_size(&pipeline->outbox) >= PLAYER_OUTBOX_MAX) ||
           pipeline->size + gs_outbox_size(&pipeline->outbox) >= GS_PIPELINE_BYTES_MAX;
}

bool gs_pipeline_is_idle(const struct gs_pipeline *pipeline) {
    return pipeline->count == 0 && gs_outbox_size(&pipeline->outbox) == 0;
}

size_t gs_pipeline_response_bytes(const struct gs_pipeline *pipeline) {
    return gs_outbox_size(&pipeline->outbox);
}

void gs_pipeline_send(struct gs_pipeline *pipeline, const struct gs_buffer *json) {
    gs_outbox_add(&pipeline->outbox, gs_slice_make(json->bytes, json->length), pipeline->packed);
    pipeline->all->config.wake(pipeline->owner);
}

void gs_pipeline_send_error(struct gs_pipeline *pipeline, const struct gs_problem *problem) {
    struct gs_buffer json = {0};
    gs_envelope_write_fault("", &(struct gs_fault){.problem = *problem}, &json);
    gs_pipeline_send(pipeline, &json);
    gs_buffer_close(&json);
}

int gs_pipeline_next(struct gs_pipeline *pipeline, struct gs_slice *ret_message) {
    gs_outbox_give_back(&pipeline->outbox, &pipeline->all->spare_outbox);
    int result = gs_outbox_take(&pipeline->outbox, ret_message);
    count_unsent(pipeline);
    if (gs_outbox_size(&pipeline->outbox) < GS_PIPELINE_BYTES_MAX / 2) {
        unstall(pipeline);
    }
    return result;
}
