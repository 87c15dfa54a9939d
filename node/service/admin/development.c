#include "node/service/admin/development.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/controls.h"
#include "node/service/context.h"
#include "node/service/request/members.h"

#include <globalstate/json_document.h>

#include <string.h>

#define TIME_MAX_MS INT64_C(7258118400000) /* the year 2200 */

enum { BODY_DEPTH_MAX = 4, RELOAD_POLL_MS = 20, RELOAD_WAIT_US = 5000000 };

struct change {
    int64_t number;
    uint64_t target_ms; /* 0 for a seed */
};

/* Reads a body whose only member is the integer `name`. */
static int read_change(struct gs_request *request, const char *name, int64_t least, struct gs_fault *fault) {
    struct change *change = gs_step_state(request, sizeof *change, NULL);
    struct gs_slice body = {0};
    struct gs_slice value = {0};
    struct gs_reader reader;
    char field[GS_FIELD_SIZE];
    int error = change == NULL ? gs_fault_set(fault, GS_ENOMEM)
                               : gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &body, fault);
    error = error != 0 ? error : gs_members_read(body, "", &name, 1, &value, &fault->problem);
    if (error != 0 || change == NULL) {
        return error;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    change->number = gs_read_int(&reader);
    gs_field_join(field, "", gs_slice_make(name, strlen(name)));
    return reader.error == 0 && change->number >= least
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, field, "must be %s integer",
                                least == 0 ? "a non-negative" : "an");
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct change *change = request->state;
    struct gs_controls *controls = request->service->controls;
    if (request->woken == GS_WAKE_STOPPING) {
        return gs_fault_set(fault, GS_ESHUTDOWN);
    }
    pthread_mutex_lock(&controls->lock);
    if (controls->problem.code != 0 && change->target_ms > controls->reached_ms) {
        fault->problem = controls->problem;
    }
    pthread_mutex_unlock(&controls->lock);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    if (change->target_ms != 0) {
        gs_json_uint(&response->body, "now", change->target_ms);
        gs_json_time(&response->body, "time", change->target_ms);
    } else {
        gs_json_int(&response->body, "seed", change->number);
    }
    gs_json_end_object(&response->body);
    return fault->problem.code;
}

/* Call with the lock held. It releases the lock. */
static int await_loop(struct gs_request *request, struct gs_controls *controls) {
    const uint64_t seen = gs_signal_count(&controls->done);
    pthread_mutex_unlock(&controls->lock);
    controls->wake(controls->context);
    return gs_await_signal(request, &controls->done, seen, 0, respond);
}

/* Concurrent advances add up. */
static int advance_clock(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_controls *controls = request->service->controls;
    const int error = read_change(request, "advanceMs", 0, fault);
    struct change *change = request->state;
    (void)response;
    if (error != 0) {
        return error;
    }
    pthread_mutex_lock(&controls->lock);
    const uint64_t from_ms = controls->target_ms != 0 ? controls->target_ms : gs_wall_ms();
    if (change->number >= TIME_MAX_MS - (int64_t)from_ms) {
        pthread_mutex_unlock(&controls->lock);
        return gs_problem_set(&fault->problem, GS_EINVAL, "/advanceMs", "the new time must be before the year 2200");
    }
    controls->target_ms = change->target_ms = from_ms + (uint64_t)change->number;
    return await_loop(request, controls);
}

static int set_seed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_controls *controls = request->service->controls;
    const int error = read_change(request, "seed", INT64_MIN, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    pthread_mutex_lock(&controls->lock);
    controls->has_seed = true;
    controls->seed = ((const struct change *)request->state)->number;
    return await_loop(request, controls);
}

/* A pipelined call cannot wait, because later ones would overtake it. */
static int await_reload(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_controls *controls = request->service->controls;
    (void)response, (void)fault;
    pthread_mutex_lock(&controls->lock);
    const bool waits = controls->is_reloading != NULL && !gs_request_is_pipelined(request) &&
                       gs_mono_us() - request->begun_us < RELOAD_WAIT_US && controls->is_reloading(controls->watch);
    pthread_mutex_unlock(&controls->lock);
    return waits ? gs_await_timer(request, RELOAD_POLL_MS, await_reload) : 0;
}

static int name_rejected_file(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_controls *controls = request->service->controls;
    const struct gs_problem cause = fault->problem;
    (void)response;
    pthread_mutex_lock(&controls->lock);
    if (cause.code != 0 && controls->reload_error[0] != '\0') {
        (void)gs_problem_set(&fault->problem, cause.code, cause.field, "%s" GS_RELOAD_NOTE "%s",
                             cause.detail[0] != '\0' ? cause.detail : gs_fault_info(cause.code).title,
                             controls->reload_error);
    }
    pthread_mutex_unlock(&controls->lock);
    return cause.code;
}

int gs_development_await_reload(struct gs_request *request, gs_step_fn next) {
    gs_step_catch(request, name_rejected_file);
    gs_step_push(request, next);
    return gs_step_then(request, await_reload);
}

#define ROUTE(name, handler)                                                                     \
    {                                                                                            \
        .methods = GS_METHOD_POST, .path = (name), .scopes = GS_SCOPE_ADMIN, .takes_body = true, \
        .needs_current_state = true, .handle = (handler)                                         \
    }

const struct gs_route gs_development_routes[GS_DEVELOPMENT_ROUTES] = {ROUTE("/dev/clock", advance_clock),
                                                                      ROUTE("/dev/seed", set_seed)};
