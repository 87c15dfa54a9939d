/* One aggregate, as the node's cache has it, or a page of a collection in it; with ?at or ?atVersion, as it was
 * (state_past.c). */
#include "node/service/handlers.h"
#include "node/service/history/state_past.h"
#include "node/service/live/state_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/query.h"
#include "node/service/state/entries.h"
#include "node/service/state/home.h"
#include "node/service/state/writing.h"

/* Answers with the view (taken), 200 or 304, unless it is not there, or not what the client expects. */
static int answer_view(const struct gs_request *request, struct gs_view *view, struct gs_slice type, struct gs_slice id,
                       struct gs_response *response, struct gs_fault *fault) {
    if (!view->exists) {
        gs_view_release(view);
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "%.*s/%.*s does not exist", (int)type.length,
                              (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
    }
    if (!gs_request_if_match(request, view->etag)) {
        gs_view_release(view);
        return gs_fault_set(fault, GS_EPRECONDITION);
    }
    /* The name alone, which version 0.1 gave out, does not say which names of renamed fields the client has. */
    bool is_cached = gs_request_if_none_match(request, (const char *)view->tag.bytes) ||
                     (view->aliases == 0 && gs_request_if_none_match(request, view->etag));
    gs_response_view(response, is_cached ? 304 : 200, view);
    return 0;
}

static int answer_now(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                      struct gs_response *response, struct gs_fault *fault) {
    int error = 0;
    if (gs_query_is(request, "newest", "true")) {
        struct gs_view *newest = gs_request_newest_view(request, type, id, fault);
        return newest != NULL ? answer_view(request, newest, type, id, response, fault) : fault->problem.code;
    }
    struct gs_view *view =
        gs_gateway_view_from(request->service->gateway, type, id, &request->fields, &response->cache_level, &error);
    return view != NULL ? answer_view(request, view, type, id, response, fault)
                        : gs_fault_set(fault, error != 0 ? error : GS_ENOMEM);
}

int gs_handle_get_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    if (error != 0) {
        return error;
    }
    if (gs_event_stream_is_wanted(request) && !gs_state_past_wanted(request)) {
        return gs_state_follow(request, type, id, response, fault);
    }
    if (!gs_state_past_wanted(request)) {
        return answer_now(request, type, id, response, fault);
    }
    error = gs_query_is(request, "newest", "true") ? gs_request_await_newest(request, type, id, fault) : 0;
    return error != 0 ? error : gs_state_past_answer(request, type, id, response, fault);
}

int gs_handle_get_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    struct gs_view *view =
        error == 0 ? gs_entries_read(request, type, id, &response->body, &response->cache_level, fault) : NULL;
    return view != NULL ? answer_view(request, view, type, id, response, fault) : fault->problem.code;
}
