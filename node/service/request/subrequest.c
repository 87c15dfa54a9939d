#include "node/service/request/subrequest.h"

#include "node/base/assertion.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

struct outer {
    const struct gs_route *route;
    struct gs_target target;
    struct gs_buffer *json; /* holds the request's own response while the handler runs */
};

static void swap(struct gs_buffer *a, struct gs_buffer *b) {
    const struct gs_buffer first = *a;
    *a = *b;
    *b = first;
}

static int restore(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct outer *outer = request->state;
    request->route = outer->route;
    request->target = outer->target;
    swap(&response->body, outer->json);
    return fault->problem.code != 0 ? fault->problem.code : outer->json->failed;
}

int gs_await_subrequest(struct gs_request *request, const struct gs_subrequest *subrequest, struct gs_buffer *ret_json,
                        gs_step_fn next) {
    gs_step_push(request, next);
    *(struct outer *)gs_step_state(request, sizeof(struct outer), nullptr) =
        (struct outer){.route = request->route, .target = request->target, .json = ret_json};
    gs_step_catch(request, restore);
    ret_json->length = 0;
    swap(&request->response.body, ret_json);
    for (request->route = gs_routes; request->route->handle != subrequest->handle; request->route++) {
        GS_ASSERT(request->route + 1 < gs_routes + gs_route_count);
    }
    struct gs_target *target = &request->target;
    *target = (struct gs_target){.segment_count = 3,
                                 .segments = {target->segments[0], subrequest->names[0], subrequest->names[1]}};
    if (subrequest->cursor.length > 0) {
        target->parameters[target->parameter_count++] =
            (struct gs_parameter){gs_text_slice("cursor"), subrequest->cursor};
    }
    if (subrequest->limit != nullptr) {
        target->parameters[target->parameter_count++] =
            (struct gs_parameter){gs_text_slice("limit"), gs_text_slice(subrequest->limit)};
    }
    const int error = gs_query_check(request, &request->fault);
    return error != 0 ? error : gs_step_then(request, subrequest->handle);
}
