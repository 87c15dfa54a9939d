#include "node/service/admin/development.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/runtime/gateway/controls.h"
#include "node/service/access/budget.h"
#include "node/service/context.h"
#include "node/service/request/members.h"

#include <globalstate/json_document.h>

#include <string.h>

#define TIME_MAX_MS INT64_C(7258118400000) /* the year 2200 */

enum { BODY_DEPTH_MAX = 4, RELOAD_POLL_MS = 20, RELOAD_WAIT_US = 5000000 };
enum { ADVANCE, NOW, TIME, HOLD, CLOCK_MEMBERS };

struct change {
    int64_t number;
    uint64_t target_ms; /* 0 for a seed */
};

/* Reads a body whose members are among `names`, and allocates the request's state. */
static int read_members(struct gs_request *request, const char *const *names, uint32_t count,
                        struct gs_slice *ret_values, struct gs_fault *fault) {
    gs_step_state(request, sizeof(struct change), NULL);
    return gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, names, count, ret_values, fault);
}

static int read_integer(struct gs_slice value, const char *field, int64_t least, int64_t *ret_number,
                        struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    *ret_number = gs_read_int(&reader);
    return reader.error == 0 && *ret_number >= least
               ? 0
               : gs_problem_set(problem, GS_EINVAL, field, "must be %s integer", least == 0 ? "a non-negative" : "an");
}

/* Yields the advance, or the new time, in milliseconds. A body with only `hold` advances by 0. */
static int read_move(const struct gs_slice values[CLOCK_MEMBERS], int64_t *ret_ms, struct gs_problem *problem) {
    if ((values[ADVANCE].length > 0) + (values[NOW].length > 0) + (values[TIME].length > 0) > 1) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "give only one of advanceMs, now and time");
    }
    if (values[TIME].length > 0) {
        uint64_t ms = 0;
        if (gs_time_parse(gs_item_text(values[TIME]), &ms) != 0) {
            return gs_problem_set(problem, GS_EINVAL, "/time", "must be a time like 2100-01-31T12:00:00Z");
        }
        *ret_ms = (int64_t)ms;
        return 0;
    }
    if (values[NOW].length > 0) {
        return read_integer(values[NOW], "/now", 0, ret_ms, problem);
    }
    *ret_ms = 0;
    return values[ADVANCE].length == 0 && values[HOLD].length > 0
               ? 0
               : read_integer(values[ADVANCE], "/advanceMs", 0, ret_ms, problem);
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
    /* A running clock can pass a near target before the loop stops it. */
    const uint64_t now_ms = controls->holds && controls->target_ms == 0 ? gs_wall_ms() : change->target_ms;
    pthread_mutex_unlock(&controls->lock);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    if (change->target_ms != 0) {
        gs_json_uint(&response->body, "now", now_ms);
        gs_json_time(&response->body, "time", now_ms);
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

/* Concurrent advances add up. The clock cannot go back, because the log's timestamps must grow. */
static int advance_clock(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const names[CLOCK_MEMBERS] = {"advanceMs", "now", "time", "hold"};
    struct gs_controls *controls = request->service->controls;
    struct gs_slice values[CLOCK_MEMBERS] = {{0}};
    int64_t ms = 0;
    bool holds = false;
    int error = read_members(request, names, CLOCK_MEMBERS, values, fault);
    error = error != 0 ? error : read_move(values, &ms, &fault->problem);
    if (error == 0 && values[HOLD].length > 0) {
        error = gs_member_bool(values[HOLD], "", names[HOLD], &holds, &fault->problem);
    }
    (void)response;
    if (error != 0) {
        return error;
    }
    const char *field = values[NOW].length > 0 ? "/now" : values[TIME].length > 0 ? "/time" : "/advanceMs";
    pthread_mutex_lock(&controls->lock);
    const int64_t from_ms = (int64_t)(controls->target_ms != 0 ? controls->target_ms : gs_wall_ms());
    const int64_t advance_ms = values[NOW].length > 0 || values[TIME].length > 0 ? ms - from_ms : ms;
    if (advance_ms < 0 || advance_ms >= TIME_MAX_MS - from_ms) {
        pthread_mutex_unlock(&controls->lock);
        return gs_problem_set(&fault->problem, GS_EINVAL, field, "the new time must %s",
                              advance_ms < 0 ? "not be before the node's time" : "be before the year 2200");
    }
    controls->holds = values[HOLD].length > 0 ? holds : controls->holds;
    controls->target_ms = ((struct change *)request->state)->target_ms = (uint64_t)(from_ms + advance_ms);
    return await_loop(request, controls);
}

static int set_seed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const char *const name = "seed";
    struct gs_controls *controls = request->service->controls;
    struct gs_slice value = {0};
    int64_t seed = 0;
    int error = read_members(request, &name, 1, &value, fault);
    error = error != 0 ? error : read_integer(value, "/seed", INT64_MIN, &seed, &fault->problem);
    (void)response;
    if (error != 0) {
        return error;
    }
    pthread_mutex_lock(&controls->lock);
    controls->has_seed = true;
    controls->seed = ((struct change *)request->state)->number = seed;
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
    if (request->budget.account != NULL) {
        gs_budget_resume(request); /* The player does not pay for the scan of the directory. */
    }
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
