#include "node/service/access/readiness.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/caller.h"
#include "node/service/access/retry.h"
#include "node/service/context.h"
#include "node/service/route.h"

int gs_readiness_check(const struct gs_request *request, struct gs_fault *fault) {
    if (gs_gateway_catching_up_since(request->service->gateway) == 0) {
        return 0;
    }
    return gs_problem_set(
        &fault->problem, GS_EBUSY, NULL,
        "this region is fetching missed events or a snapshot from its peers: use another region, or retry later");
}

int gs_readiness_check_write(const struct gs_request *request, struct gs_fault *fault) {
    if (!gs_signal_is_closed(gs_news_signal(gs_gateway_news(request->service->gateway)))) {
        return 0;
    }
    return gs_problem_set(&fault->problem, GS_EBUSY, NULL,
                          "the node is stopping and did not apply this attempt: use another region, or retry later");
}

static int await_catch_up(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_gateway *gateway = request->service->gateway;
    struct gs_signal *signal = gs_news_signal(gs_gateway_news(gateway));
    uint64_t seen = gs_signal_count(signal);
    uint64_t since_ms = gs_gateway_catching_up_since(gateway);
    uint64_t deadline_ms = since_ms + GS_READINESS_HOLD_MS;
    (void)response;
    if (since_ms == 0 || gs_mono_ms() >= deadline_ms || gs_request_is_pipelined(request) ||
        request->woken == GS_WAKE_STOPPING || gs_signal_is_closed(signal)) {
        request->only_replays = since_ms != 0 && gs_retry_is_possible(request) && !gs_gateway_is_recovering(gateway);
        return request->only_replays ? 0 : gs_readiness_check(request, fault);
    }
    gs_step_time_as(request, GS_TIMING_QUEUE);
    return gs_await_signal(request, signal, seen, deadline_ms, await_catch_up);
}

int gs_readiness_admit(struct gs_request *request, gs_step_fn next) {
    return request->route->needs_current_state ? gs_readiness_await(request, next)
                                               : next(request, &request->response, &request->fault);
}

int gs_readiness_await(struct gs_request *request, gs_step_fn next) {
    if (gs_gateway_catching_up_since(request->service->gateway) == 0) {
        return next(request, &request->response, &request->fault);
    }
    gs_step_push(request, next);
    return gs_step_then(request, await_catch_up);
}

bool gs_readiness_is_rejection(const struct gs_request *request, const struct gs_fault *fault) {
    return fault != NULL && fault->problem.code == GS_EBUSY && (request->principal == NULL || request->only_replays);
}
