#include "node/service/request/deadline.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/service/context.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

/* This share of a deadline is left for the way to the node and back. */
enum { DIGITS_MAX = 9, MARGIN_SHARE = 10, MARGIN_MAX_MS = 250 };

enum { QUEUE_SHARE = 8 /* this share of a deadline may be planned for the front's queue */ };

void gs_deadline_read(struct gs_request *request) {
    const struct gs_slice text = gs_request_preference(request, "deadline");
    uint64_t ms = 0;
    const bool is_valid = text.length <= DIGITS_MAX && gs_digits_parse(text, &ms);
    const uint64_t margin_ms = ms / MARGIN_SHARE < MARGIN_MAX_MS ? ms / MARGIN_SHARE : MARGIN_MAX_MS;
    request->deadline_ms = is_valid ? request->begun_us / 1000 + ms - margin_ms : 0;
}

bool gs_deadline_is_at_risk(const struct gs_request *request) {
    return request->deadline_ms != 0 &&
           request->begun_us / 1000 + QUEUE_SHARE * request->expected_wait_ms > request->deadline_ms;
}

int gs_deadline_check(struct gs_request *request) {
    const uint64_t deadline_ms = gs_deadline_ms(request);
    return deadline_ms != 0 && gs_mono_ms() >= deadline_ms
               ? gs_request_shed(request, "the request's deadline has passed; this attempt was not applied")
               : 0;
}

int gs_deadline_begin_handler(struct gs_request *request) {
    const int error = gs_deadline_check(request);
    const bool is_read =
        (request->method & (GS_METHOD_GET | GS_METHOD_HEAD)) != 0 || request->route->scopes == GS_SCOPE_STATE_READ;
    request->deadline_ms = is_read || request->route->takes_key ? request->deadline_ms : 0;
    return error;
}

int gs_request_shed(struct gs_request *request, const char *detail) {
    request->is_shed = true;
    return gs_problem_set(&request->fault.problem, GS_EOVERLOADED, NULL, "%s", detail != NULL ? detail : "");
}

void gs_request_mark_load(const struct gs_request *request, struct gs_fault *fault) {
    if (request->is_shed && fault->problem.code == GS_EOVERLOADED) {
        fault->load_retry_ms = gs_gateway_note_rejection(request->service->gateway);
    }
}
