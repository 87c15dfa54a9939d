/* A worker's loop of take, handle and done (clients/SPECIFICATION.md, section 8). */
#include "async.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIMIT = 100, LIMIT_MAX = 1000, WAIT_MS = 30000 };

enum state { IDLE, TAKING, HANDLING, PENDING, HANDLED, ACKNOWLEDGING, SPLIT };

/* The `done` that is sent at a lease's midpoint, while the worker is HANDLING or PENDING. After RENEWED, the lease
 * needs another one. */
enum early { UNSENT, RENEWING, RENEWED, ENDING, ENDED };

struct worker {
    struct gs_task task;
    enum gs_work_result (*handle)(void *context, const char *event);
    gs_done_callback *on_error;
    struct gs_region *region;
    /* After a split, a worker only waits for its children, one for each successor. `top` is the application's worker.
     */
    struct worker *top, *parent;
    /* The workers that have a lease wait for the handler in a queue, which begins at top->first. */
    struct worker *first, *next;
    uint32_t children;
    int error;                      /* why a child could not start, or 0 */
    uint32_t limit, size, failures; /* `size` is the limit of the next `take` */
    enum state state;
    enum early early;
    uint32_t ack_s, started; /* `ack_s` is 0 if the node is of 0.8 */
    uint64_t sent_ms, arrived_ms, midpoint_ms, handler_began_ms;
    int64_t call;
    struct gs_text take_path, done_path;
    struct gs_text batch;                   /* the response to `take` */
    struct gs_json_items events;            /* the position in `batch` */
    struct gs_text event;                   /* a copy for the handler */
    struct gs_text failed_ids, skipped_ids; /* elements of JSON arrays */
    struct gs_text blocked; /* a line of two JSON strings, type and id, for each aggregate with a failed event */
    struct gs_client_response rejection; /* the response that ends the worker, if its status is not 0 */
};

static void step(struct gs_async *client, struct gs_task *task);

static void close_worker(struct gs_task *task) {
    struct worker *worker = (struct worker *)task;
    free(worker->take_path.bytes);
    free(worker->done_path.bytes);
    free(worker->batch.bytes);
    free(worker->event.bytes);
    free(worker->failed_ids.bytes);
    free(worker->skipped_ids.bytes);
    free(worker->blocked.bytes);
    gs_client_response_close(&worker->rejection);
}

static const struct gs_task_kind worker_kind = {step, close_worker};

static void back_off(struct worker *worker) {
    worker->state = IDLE;
    worker->size = 1;
    gs_task_schedule(&worker->task,
                     gs_system_ms() + gs_policy_backoff_ms(&worker->task.client->policy, worker->failures++));
}

static void enqueue(struct worker *worker) {
    struct worker **end = &worker->top->first;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = worker;
    worker->next = NULL;
    worker->state = HANDLING;
}

static void report(const struct worker *worker, int error, const struct gs_reply *reply) {
    if (worker->top->on_error != NULL) {
        worker->top->on_error(worker->top->task.context, error, reply);
    }
}

static void report_slow(const struct worker *worker, const char *what, const char *id) {
    char detail[256];
    snprintf(detail, sizeof detail, "%s%s took too long for a lease of %u s: if this recurs, raise ackSeconds", what,
             id, (unsigned)worker->ack_s);
    report(worker, GS_EGONE, &(struct gs_reply){410, "", "", "gone", detail, ""});
}

static void begin_lease(struct worker *worker) {
    worker->ack_s = (uint32_t)gs_json_find_integer(worker->batch.bytes, "/ackSeconds", 0);
    uint64_t began_ms = worker->sent_ms + (uint64_t)gs_json_find_integer(worker->batch.bytes, "/waitedMs", 0);
    worker->midpoint_ms = worker->ack_s > 0 ? began_ms + worker->ack_s * UINT64_C(500) : GS_NEVER;
    worker->arrived_ms = gs_system_ms();
    worker->started = 0;
    worker->early = UNSENT;
    gs_text_clear(&worker->blocked);
    gs_text_clear(&worker->failed_ids);
    gs_text_clear(&worker->skipped_ids);
    enqueue(worker);
    if (worker->arrived_ms >= worker->midpoint_ms) {
        report_slow(worker, "the response to take", "");
    }
}

static void on_reply(void *context, int error, const struct gs_reply *reply) {
    struct worker *worker = context;
    bool took = worker->state == TAKING, is_early = worker->early == RENEWING || worker->early == ENDING;
    if (is_early) {
        worker->early = worker->early == RENEWING && error == 0 ? RENEWED : ENDED;
    } else {
        worker->state = IDLE;
    }
    if (error == 0 && took && gs_text_set(&worker->batch, reply->json) == 0) {
        worker->events = gs_json_items(gs_json_at(gs_json_whole(worker->batch.bytes), "/events"));
        struct gs_json_items first = worker->events;
        if (gs_json_next(&first)) {
            begin_lease(worker);
        }
    }
    if (error == 0 || gs_policy_is_retired(&worker->task.client->policy)) {
        worker->failures = 0;
    } else if (reply->status < 400 || error == GS_EGONE || gs_policy_is_transient(error, reply)) {
        report(worker, error, reply);
        if (!is_early) {
            back_off(worker);
            return;
        }
    } else {
        worker->rejection.status = reply->status;
        gs_text_add(&worker->rejection.body, reply->json);
    }
    gs_task_schedule(&worker->task, 0);
}

/* Takes the body. Returns false if the call could not start. */
static bool post(struct gs_async *client, struct worker *worker, const struct gs_text *path, struct gs_text *body) {
    const struct gs_request request = {.method = "POST", .path = path->bytes, .body = body->bytes};
    worker->call = body->failed ? GS_ENOMEM
                                : gs_call_start(client, &request, true, worker->region, client->policy.timeout_ms,
                                                on_reply, worker);
    free(body->bytes);
    return worker->call >= 0;
}

static void take(struct gs_async *client, struct worker *worker) {
    struct gs_text body = {0};
    gs_text_add(&body, "{\"limit\":");
    gs_text_add_integer(&body, worker->size > 0 ? worker->size : 1);
    gs_text_add(&body, ",\"waitMs\":");
    gs_text_add_integer(&body, WAIT_MS);
    gs_text_add(&body, "}");
    worker->state = TAKING;
    worker->sent_ms = gs_system_ms();
    if (!post(client, worker, &worker->take_path, &body)) {
        back_off(worker);
    }
}

static void add_id(struct gs_text *ids, const char *separator, struct gs_json_part event) {
    struct gs_json_part id = gs_json_at(event, "/eventId");
    gs_text_add(ids, ids->length > 0 ? separator : "");
    gs_text_append(ids, id.at, id.length);
}

static struct gs_text *skipped_ids(struct worker *worker) {
    return worker->ack_s > 0 ? &worker->skipped_ids : &worker->failed_ids;
}

/* Sends `done`, and forgets the events that it removes from the lease. Returns false if the call could not start. */
static bool acknowledge(struct gs_async *client, struct worker *worker) {
    struct gs_json_part lease = gs_json_at(gs_json_whole(worker->batch.bytes), "/lease");
    for (struct gs_json_items rest = worker->events; worker->early == UNSENT && gs_json_next(&rest);) {
        add_id(skipped_ids(worker), ",", rest.value);
    }
    struct gs_text body = {.failed = worker->failed_ids.failed || worker->skipped_ids.failed};
    gs_text_add(&body, "{\"lease\":");
    gs_text_append(&body, lease.at, lease.length);
    gs_text_add(&body, ",\"failed\":[");
    gs_text_add(&body, gs_text_or_empty(&worker->failed_ids));
    gs_text_add(&body, worker->skipped_ids.length > 0 ? "],\"released\":[" : "");
    gs_text_add(&body, gs_text_or_empty(&worker->skipped_ids));
    if (worker->state == PENDING) {
        add_id(&body, "],\"running\":[", worker->events.value);
    }
    gs_text_add(&body, "]}");
    gs_text_clear(&worker->failed_ids);
    gs_text_clear(&worker->skipped_ids);
    return post(client, worker, &worker->done_path, &body);
}

/* Runs while the lease waits for its turn or for a pending event. */
static void await_midpoint(struct gs_async *client, struct worker *worker) {
    if (worker->early == UNSENT && (worker->task.canceled || gs_system_ms() >= worker->midpoint_ms)) {
        worker->early = !acknowledge(client, worker) ? ENDED : worker->state == PENDING ? RENEWING : ENDING;
    } else if (worker->early == UNSENT) {
        gs_task_schedule(&worker->task, worker->midpoint_ms);
    }
}

/* Returns true if one of the current event's aggregates is blocked. If `blocks` is true, blocks all of them. */
static bool check_blocked(struct worker *worker, bool blocks) {
    struct gs_json_part aggregate = worker->events.value;
    struct gs_json_items others = gs_json_items(
        gs_json_at(aggregate, gs_json_at(aggregate, "/changes").at != NULL ? "/changes" : "/alsoChanged"));
    struct gs_text line = {0};
    bool found = false;
    bool more = gs_json_at(aggregate, "/aggregateId").at != NULL || gs_json_next(&others);
    aggregate = others.value.at != NULL ? others.value : aggregate;
    for (; more; more = gs_json_next(&others), aggregate = others.value) {
        struct gs_json_part type = gs_json_at(aggregate, "/aggregateType"), id = gs_json_at(aggregate, "/aggregateId");
        gs_text_clear(&line);
        gs_text_append(&line, type.at, type.length);
        gs_text_append(&line, id.at, id.length);
        gs_text_add(&line, "\n");
        worker->blocked.failed = worker->blocked.failed || line.failed;
        if (worker->blocked.failed || strstr(gs_text_or_empty(&worker->blocked), gs_text_or_empty(&line)) != NULL) {
            found = true;
        } else if (blocks) {
            gs_text_add(&worker->blocked, gs_text_or_empty(&line));
        }
    }
    free(line.bytes);
    return found;
}

static void end_handler(struct worker *worker, bool succeeded) {
    if (!succeeded) {
        add_id(&worker->failed_ids, ",", worker->events.value);
        check_blocked(worker, true);
    }
    worker->state = HANDLING;
}

static void handle_events(struct gs_async *client, struct worker *worker) {
    if (worker->top->first != worker) {
        await_midpoint(client, worker);
        return;
    }
    while (!worker->task.canceled && !worker->top->task.canceled && gs_system_ms() < worker->midpoint_ms &&
           gs_json_next(&worker->events)) {
        gs_text_clear(&worker->event);
        if (check_blocked(worker, false) ||
            gs_text_append(&worker->event, worker->events.value.at, worker->events.value.length) != 0) {
            add_id(skipped_ids(worker), ",", worker->events.value);
            check_blocked(worker, true);
            continue;
        }
        worker->started++;
        worker->handler_began_ms = gs_system_ms();
        enum gs_work_result result = worker->handle(worker->top->task.context, worker->event.bytes);
        if (result == GS_WORK_PENDING) {
            worker->state = PENDING;
            gs_task_schedule(&worker->task, worker->midpoint_ms);
            return;
        }
        end_handler(worker, result == GS_WORK_DONE);
        if (gs_system_us() >= client->loop->budget_end_us) {
            gs_task_schedule(&worker->task, 0);
            return;
        }
    }
    /* Such a handler has passed the midpoint, so it was the last one. */
    if (worker->ack_s > 0 && worker->started > 0 &&
        gs_system_ms() - worker->handler_began_ms > worker->ack_s * UINT64_C(1000)) {
        char id[128] = "";
        gs_json_find_text(worker->event.bytes, "/eventId", id, sizeof id);
        report_slow(worker, "the handler of event ", id);
    }
    worker->top->first = worker->next;
    if (worker->next != NULL) {
        gs_task_schedule(&worker->next->task, 0);
    }
    uint64_t target_ms = worker->ack_s > 0 ? worker->ack_s * UINT64_C(1000) / 8 : 1000;
    uint64_t size = worker->started * target_ms / (gs_system_ms() - worker->arrived_ms + 1);
    worker->size = size < worker->limit ? (uint32_t)size : worker->limit;
    worker->state = HANDLED;
    gs_task_schedule(&worker->task, 0);
}

/* Sends the lease's last `done`, after the response to an early one. */
static void end_lease(struct gs_async *client, struct worker *worker) {
    if (worker->early == ENDED) {
        worker->state = IDLE;
        worker->size = 1;
        gs_task_schedule(&worker->task, 0);
    } else if (worker->early == UNSENT || worker->early == RENEWED) {
        worker->state = ACKNOWLEDGING;
        if (!acknowledge(client, worker)) {
            back_off(worker); /* the node redelivers the events of an unacknowledged lease */
        }
    }
}

static void on_child_done(void *context, int error, const struct gs_reply *reply) {
    struct worker *worker = context;
    if (reply->status >= 400 && worker->rejection.status == 0) {
        worker->rejection.status = reply->status;
        gs_text_add(&worker->rejection.body, reply->json);
    } else if (reply->status < 400 && error != GS_ECANCELED) {
        worker->error = error;
    }
    worker->children--;
    gs_task_schedule(&worker->task, 0);
}

static int start_child(struct worker *parent, struct gs_async *shard) {
    struct worker *child = calloc(1, sizeof *child);
    if (child == NULL) {
        return GS_ENOMEM;
    }
    /* The successors share the limit, because their leases wait for the same handler. */
    uint32_t before = parent->task.client->policy.routing.count;
    uint32_t limit = parent->limit * (before > 0 ? before : 1) / shard->policy.routing.count;
    *child =
        (struct worker){.handle = parent->handle, .limit = limit > 0 ? limit : 1, .top = parent->top, .parent = parent};
    child->region = gs_policy_same_region(&shard->policy, &parent->task.client->policy, parent->region);
    int error = gs_text_set(&child->take_path, parent->take_path.bytes);
    error = error == 0 ? gs_text_set(&child->done_path, parent->done_path.bytes) : error;
    int64_t id = gs_task_start(shard, &child->task, &worker_kind, error, on_child_done, parent);
    if (id < 0) {
        return (int)id;
    }
    parent->children++;
    gs_task_schedule(&child->task, 0);
    return 0;
}

static void split(struct gs_async *client, struct worker *worker) {
    worker->state = SPLIT;
    for (uint32_t i = 0; i < client->loop->shard_count && worker->error == 0; i++) {
        worker->error = gs_policy_covers(&client->policy, i) ? start_child(worker, &client->loop->shards[i]) : 0;
    }
    if (worker->error != 0) {
        gs_task_schedule(&worker->task, 0);
    }
}

/* A split worker runs only to stop: it was canceled, or a child has ended. */
static void stop_children(struct gs_async *client, struct worker *worker) {
    for (struct gs_task *task = worker->task.next; task != NULL; task = task->next) {
        if (task->kind == &worker_kind && ((struct worker *)task)->parent == worker) {
            gs_async_cancel(client, task->id);
        }
    }
    if (worker->children == 0) {
        gs_task_end_with(&worker->task, worker->task.canceled ? GS_ECANCELED : worker->error, &worker->rejection, "");
    }
}

/* A canceled worker releases the events that it has not started, and ends when the node has received that report. */
static void step(struct gs_async *client, struct gs_task *task) {
    struct worker *worker = (struct worker *)task;
    if (task->canceled && worker->state == PENDING) {
        end_handler(worker, false);
    }
    if (worker->state == SPLIT) {
        stop_children(client, worker);
    } else if (worker->state == HANDLING) {
        handle_events(client, worker);
    } else if (worker->state == PENDING) {
        await_midpoint(client, worker);
    } else if (worker->state == HANDLED) {
        end_lease(client, worker);
    } else if (task->canceled && worker->state != ACKNOWLEDGING) {
        gs_task_disown(client, worker->call, true);
        gs_task_end(task, GS_ECANCELED, NULL);
    } else if (worker->rejection.status != 0) {
        gs_task_end_with(task, 0, &worker->rejection, "");
    } else if (worker->state == IDLE && gs_policy_is_retired(&client->policy)) {
        split(client, worker);
    } else if (worker->state == IDLE) {
        take(client, worker);
    }
}

int64_t gs_async_work(struct gs_async *client, const struct gs_work_options *options, gs_done_callback *done,
                      void *context) {
    if (options->subscription == NULL || options->subscription[0] == '\0' || options->handle == NULL ||
        options->limit > LIMIT_MAX || options->region >= client->policy.region_count) {
        return GS_EINVAL;
    }
    if (client->policy.routing.routes) {
        return gs_task_reject(client, GS_ROUTING_NO_SHARD, done, context);
    }
    struct worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL) {
        return GS_ENOMEM;
    }
    worker->top = worker;
    worker->handle = options->handle;
    worker->on_error = options->on_error;
    worker->region = &client->policy.regions[options->region];
    worker->limit = options->limit != 0 ? options->limit : LIMIT;
    gs_text_add_escaped(&worker->take_path, "/subscriptions/", options->subscription);
    gs_text_add(&worker->take_path, "/take");
    gs_text_add_escaped(&worker->done_path, "/subscriptions/", options->subscription);
    gs_text_add(&worker->done_path, "/done");
    bool failed = worker->take_path.failed || worker->done_path.failed;
    int64_t id = gs_task_start(client, &worker->task, &worker_kind, failed ? GS_ENOMEM : 0, done, context);
    if (id > 0) {
        gs_task_schedule(&worker->task, 0);
    }
    return id;
}

int gs_async_finish_event(struct gs_async *client, int64_t id, bool succeeded) {
    struct worker *worker = (struct worker *)gs_task_find(client, id, &worker_kind);
    if (worker == NULL || worker->first == NULL || worker->first->state != PENDING) {
        return GS_ENOTFOUND;
    }
    end_handler(worker->first, succeeded);
    gs_task_schedule(&worker->first->task, 0);
    return 0;
}
