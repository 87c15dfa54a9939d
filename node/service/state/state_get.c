/* One aggregate, as the node's cache has it, or a page of a collection in it; with ?at or ?atVersion, as it was
 * (state_past.c). */
#include "node/service/diagnosis/timing.h"
#include "node/service/handlers.h"
#include "node/service/history/erasure.h"
#include "node/service/history/season.h"
#include "node/service/history/state_past.h"
#include "node/service/live/state_follow.h"
#include "node/service/request/event_stream.h"
#include "node/service/request/query.h"
#include "node/service/request/view.h"
#include "node/service/state/entries.h"
#include "node/service/state/home.h"
#include "node/service/state/writing.h"

/* Responds with request->view, 200 or 304, unless the aggregate does not exist or fails If-Match. */
static int answer_view(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_view *view = request->view;
    struct gs_slice type = request->target.segments[1];
    struct gs_slice id = request->target.segments[2];
    if (!view->exists && gs_request_check_erased(request, fault) != 0) {
        return GS_EERASED;
    }
    if (!view->exists) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "%.*s/%.*s does not exist", (int)type.length,
                              (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
    }
    if (!gs_request_if_match(request, view->etag)) {
        return gs_fault_set(fault, GS_EPRECONDITION);
    }
    const bool is_cached = gs_request_if_none_match(request, (const char *)view->tag.bytes);
    response->cache_level = request->view_level;
    gs_response_view(response, is_cached ? 304 : 200, gs_request_take_view(request));
    return 0;
}

int gs_handle_get_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    if (gs_event_stream_is_wanted(request) && !gs_state_past_wanted(request)) {
        return gs_state_follow(request, type, id, fault);
    }
    gs_timings_count_read(request, type, id);
    bool newest = gs_query_is(request, "newest", "true");
    if (gs_state_past_wanted(request)) {
        return newest ? gs_await_newest(request, type, id, gs_state_past_answer)
                      : gs_step_then(request, gs_state_past_answer);
    }
    return newest ? gs_await_newest_view(request, type, id, answer_view)
                  : gs_await_view(request, type, id, &request->fields, answer_view);
}

int gs_handle_get_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    gs_timings_count_read(request, type, id);
    if (gs_query_text(request, "season").bytes != NULL) {
        return gs_step_then(request, gs_season_answer);
    }
    return gs_state_past_wanted(request) ? gs_step_then(request, gs_entries_past_answer)
                                         : gs_await_entries(request, type, id, answer_view);
}
