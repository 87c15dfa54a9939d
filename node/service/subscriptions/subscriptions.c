/* Named subscriptions (node/service/subscriptions/queues.h). */
#include "node/service/subscriptions/queues.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/cursor.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/caller.h"
#include "node/service/access/shard_guard.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"

#include <globalstate/json.h>

#include <string.h>

enum { BODY_DEPTH_MAX = 4 };

/* Prepares a call, and validates the name in the path. */
static int begin(struct gs_request *request, struct gs_response *response, struct gs_fault *fault,
                 struct gs_queue_call *ret_call) {
    struct gs_slice name = request->target.segments[1];
    if (!gs_id_valid(name)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "subscription",
                              "must be 1 to 128 of the characters A-Z a-z 0-9 _ . : -");
    }
    *ret_call = (struct gs_queue_call){.queues = request->service->queues,
                                       .name = name,
                                       .who = request->principal,
                                       .out = &response->body,
                                       .problem = &fault->problem};
    return 0;
}

static int end(const struct gs_queue_call *call, int error, struct gs_response *response, struct gs_fault *fault) {
    response->status = error == 0 && response->status == 0 ? 200 : response->status;
    if (call->forbidden) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, "subscription",
                              "the token is not allowed to read all the events that this subscription covers");
    }
    return error == 0 || fault->problem.code == error ? error : gs_fault_set(fault, error);
}

static int read_body(struct gs_request *request, const char *const *names, uint32_t count, struct gs_slice *values,
                     struct gs_fault *fault) {
    return gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, names, count, values, fault);
}

static int put_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_queue_call call;
    struct gs_slice document = {0};
    bool created = false;
    int error = begin(request, response, fault, &call);
    error = error != 0 ? error : gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &document, fault);
    if (error != 0) {
        return error;
    }
    if (gs_cursor_is_foreign(gs_map_text(document, "from"), gs_gateway_causal_gate(request->service->gateway))) {
        return gs_shard_reject_foreign("/from", &fault->problem);
    }
    error = gs_queues_put(&call, document, &created);
    response->status = created ? 201 : 200;
    return end(&call, error, response, fault);
}

static int get_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_queue_call call;
    int error = begin(request, response, fault, &call);
    return error != 0 ? error : end(&call, gs_queues_show(&call), response, fault);
}

static int delete_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_queue_call call;
    int error = begin(request, response, fault, &call);
    response->status = 204;
    bool forget = gs_query_is(request, "forget", "true");
    return error != 0 ? error : end(&call, gs_queues_remove(&call, forget), response, fault);
}

static int list_subscriptions(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_queue_call call = {.queues = request->service->queues,
                                 .who = request->principal,
                                 .out = &response->body,
                                 .problem = &fault->problem};
    return end(&call, gs_queues_list(&call), response, fault);
}

/* Reads an optional number. A value above `max` is clamped if `clamps` is true, and is otherwise an error. */
static int read_number(struct gs_slice value, const char *name, uint64_t min, uint64_t max, bool clamps,
                       uint32_t *ret_number, struct gs_fault *fault) {
    uint64_t number = 0;
    if (value.bytes == NULL) {
        return 0;
    }
    int error = gs_member_uint(value, "", name, &number, &fault->problem);
    if (error == 0 && (number < min || (number > max && !clamps))) {
        char field[GS_FIELD_SIZE];
        gs_field_join(field, "", gs_text_slice(name));
        return gs_problem_set(&fault->problem, GS_EINVAL, field, "must be an integer from %llu to %llu",
                              (unsigned long long)min, (unsigned long long)max);
    }
    *ret_number = error == 0 ? (uint32_t)(number < max ? number : max) : *ret_number;
    return error;
}

/* A `take` that may wait. */
struct worker {
    struct gs_queue_call call;
    struct gs_queue_take take;
    uint64_t until_ms; /* monotonic */
};

static int attempt_take(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int resume_take(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    if (request->woken == GS_WAKE_STOPPING) {
        return 0; /* with the empty result of the last attempt */
    }
    int error = gs_follower_authorize(request, fault);
    return error != 0 ? error : gs_await_disk(request, attempt_take);
}

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

/* A disk step. Without events, it waits for a change or until an event in progress is due again. */
static int attempt_take(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct worker *worker = request->state;
    int error = end(&worker->call, gs_queues_take(&worker->call, &worker->take), response, fault);
    if (error == 0 && worker->take.left) {
        return gs_fault_set(fault, GS_ETIMEOUT);
    }
    const uint64_t now_ms = gs_mono_ms();
    if (error != 0 || worker->take.count > 0) {
        return error;
    }
    if (now_ms >= worker->until_ms) { /* a worker that stops at an empty response must not miss a recent event */
        return worker->take.is_imminent ? gs_await_timer(request, GS_QUEUE_GATHER_MS, resume_take) : 0;
    }
    const uint64_t wall_ms = gs_wall_ms();
    const uint64_t due_ms = worker->take.next_ms > wall_ms ? worker->take.next_ms - wall_ms : 0;
    const uint64_t wait_ms = least(least(due_ms, worker->until_ms - now_ms), GS_TOKEN_CHECK_MS);
    if (wait_ms <= GS_QUEUE_GATHER_MS) {
        return gs_await_timer(request, (uint32_t)wait_ms, resume_take);
    }
    return gs_await_signal(request, gs_news_signal(gs_gateway_news(request->service->gateway)), worker->take.news,
                           now_ms + wait_ms, resume_take);
}

int gs_handle_take_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const names[] = {"limit", "waitMs"};
    struct gs_slice values[2] = {{0}};
    uint32_t wait_ms = 0;
    struct worker *worker = gs_step_state(request, sizeof *worker, NULL);
    struct gs_queue_take *take = &worker->take;
    *take = (struct gs_queue_take){.limit = GS_QUEUE_TAKE_DEFAULT,
                                   .arrived_ms = gs_mono_ms(),
                                   .has_left = request->steps.completion.has_left,
                                   .context = request->steps.completion.context};
    int error = begin(request, response, fault, &worker->call);
    error = error != 0 ? error : read_body(request, names, 2, values, fault);
    error = error != 0 ? error : read_number(values[0], names[0], 1, GS_QUEUE_TAKE_MAX, false, &take->limit, fault);
    error = error != 0 ? error : read_number(values[1], names[1], 0, GS_QUEUE_WAIT_MS_MAX, true, &wait_ms, fault);
    if (error != 0) {
        return error;
    }
    struct gs_fault no_slot = {0}; /* the worker then gets what is available now */
    if (wait_ms > 0 && gs_follower_enter(request, &no_slot) == 0) {
        worker->until_ms = gs_mono_ms() + wait_ms + 1; /* the clock's value is rounded down */
    }
    return gs_await_disk(request, attempt_take);
}

static int finish_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const names[] = {"lease", "failed", "released", "running"};
    struct gs_slice values[4] = {{0}};
    struct gs_slice lease = {0};
    struct gs_queue_call call;
    int error = begin(request, response, fault, &call);
    error = error != 0 ? error : read_body(request, names, 4, values, fault);
    error = error != 0 ? error : gs_member_name(values[0], "", names[0], &lease, &fault->problem);
    response->status = 204;
    return error != 0 ? error : end(&call, gs_queues_done(&call, lease, values + 1), response, fault);
}

static int list_parked_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_queue_call call;
    int error = begin(request, response, fault, &call);
    return error != 0 ? error : end(&call, gs_queues_show_parked(&call), response, fault);
}

static int retry_parked_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const names[] = {"events"};
    struct gs_slice values[1] = {{0}};
    struct gs_queue_call call;
    int error = begin(request, response, fault, &call);
    error = error != 0 ? error : read_body(request, names, 1, values, fault);
    return error != 0 ? error : end(&call, gs_queues_retry(&call, values[0]), response, fault);
}

static int resume_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const names[] = {"acceptGap"};
    struct gs_slice values[1] = {{0}};
    struct gs_queue_call call;
    bool accepts_gap = false;
    int error = begin(request, response, fault, &call);
    error = error != 0 ? error : read_body(request, names, 1, values, fault);
    error = error != 0 || values[0].bytes == NULL
                ? error
                : gs_member_bool(values[0], "", names[0], &accepts_gap, &fault->problem);
    return error != 0 ? error : end(&call, gs_queues_resume(&call, accepts_gap), response, fault);
}

/* Each of these locks a subscription, reads the log or waits for a commit, so it runs as a disk step. */

int gs_handle_put_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, put_subscription);
}

int gs_handle_get_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, get_subscription);
}

int gs_handle_delete_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, delete_subscription);
}

int gs_handle_list_subscriptions(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, list_subscriptions);
}

int gs_handle_finish_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, finish_events);
}

int gs_handle_resume_subscription(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, resume_subscription);
}

int gs_handle_list_parked_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, list_parked_events);
}

int gs_handle_retry_parked_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, retry_parked_events);
}
