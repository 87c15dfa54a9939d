/* POST and DELETE /cluster/drain: a region lends its homes and rights before a planned stop, and gets them back
 * (node/core/drain/drain.h). The request repeats its command until the other regions have applied the change. */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/service/admin/health.h"
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

enum {
    BODY_DEPTH_MAX = 4,
    POLL_MS = 25,
    DECLARATIONS_MS = 5000, /* in a new cluster, the members first agree on the membership */
    WAIT_MS = 20000
};

struct draining {
    struct gs_drain_request asked;
    uint64_t began_ms;
};

static int submit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* /health/ready follows a status that the event loop publishes a moment after the change. */
static bool is_published(const struct gs_request *request, const struct gs_drain_result *result) {
    struct gs_health health;
    gs_health_read(request->service, &health);
    return health.node.core.is_draining == result->is_draining;
}

static int respond(const struct gs_request *request, const struct draining *draining, struct gs_response *response) {
    const struct gs_drain_reports *drains = &gs_step_result(request)->result.drain.drains;
    response->status = 200;
    if (draining->asked.ends) {
        gs_json_object(&response->body, NULL);
        gs_render_drains(drains, &response->body);
        gs_json_end_object(&response->body);
        return 0;
    }
    for (uint32_t i = 0; i < drains->count; i++) {
        if (strcmp(drains->items[i].region, request->service->region) == 0) {
            gs_render_drain(&drains->items[i], &response->body);
        }
    }
    return 0;
}

static int examine(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct draining *draining = request->state;
    const struct gs_drain_result *result = &gs_step_result(request)->result.drain;
    const uint64_t waited_ms = gs_mono_ms() - draining->began_ms;
    const bool is_over = waited_ms >= WAIT_MS;
    if (result->stage == GS_DRAIN_CANCELED) {
        return gs_fault_set(fault, GS_EDRAINCANCELED);
    }
    if (result->stage == GS_DRAIN_DONE && (is_over || is_published(request, result))) {
        return respond(request, draining, response);
    }
    if (is_over && result->stage == GS_DRAIN_NONE) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "the request had no effect in time; repeat it");
    }
    if (is_over) {
        return draining->asked.ends
                   ? respond(request, draining, response)
                   : gs_problem_set(&fault->problem, GS_ENOTSTORED, NULL,
                                    "the drain has begun, but not every region has acknowledged it; repeat the request "
                                    "before you stop this region");
    }
    draining->asked.has_begun = result->stage != GS_DRAIN_NONE;
    draining->asked.is_late = waited_ms >= DECLARATIONS_MS;
    return gs_await_timer(request, POLL_MS, submit);
}

static int submit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct draining *draining = request->state;
    (void)response, (void)fault;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_DRAIN);
    command->request.drain = draining->asked;
    return gs_await_success(request, command, examine);
}

static int start(struct gs_request *request, struct gs_drain_request asked) {
    struct draining *draining = gs_step_state(request, sizeof *draining, NULL);
    *draining = (struct draining){.asked = asked, .began_ms = gs_mono_ms()};
    draining->asked.actor = request->principal->subject;
    return gs_step_then(request, submit);
}

static int read_target(struct gs_request *request, struct gs_slice *ret_region, struct gs_fault *fault) {
    static const char *const names[] = {"to"};
    struct gs_slice value = {0};
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, names, 1, &value, fault);
    if (error != 0 || value.length == 0) {
        return error;
    }
    *ret_region = gs_item_text(value);
    return ret_region->length > 0 && ret_region->length <= GS_REGION_NAME_MAX
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "/to",
                                "must be the name of a region, as in {\"to\":\"us-east\"}");
}

int gs_handle_drain_region(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_drain_request asked = {0};
    (void)response;
    int error = request->body.length > 0 ? read_target(request, &asked.region, fault) : 0;
    return error != 0 ? error : start(request, asked);
}

int gs_handle_end_drain(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    struct gs_drain_request asked = {.ends = true};
    (void)response;
    asked.region = gs_query_text(request, "region");
    return start(request, asked);
}
