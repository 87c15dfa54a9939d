#include "node/service/access/retry.h"

#include "node/service/access/readiness.h"
#include "node/service/context.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

static bool has_flag(const struct gs_request *request, const char *name) {
    return request->target.parameter_count > 0 && gs_query_is(request, name, "true");
}

bool gs_retry_is_possible(const struct gs_request *request) {
    return request->route->takes_key && gs_request_find_header(request, "Idempotency-Key") != NULL &&
           !has_flag(request, "dryRun");
}

bool gs_retry_is_marked(const struct gs_request *request) {
    return gs_retry_is_possible(request) && gs_request_preference(request, "retry").bytes != NULL;
}

struct gs_slice gs_retry_region(const struct gs_request *request) {
    const char *region = gs_request_find_header(request, "Idempotency-Region");
    return region != NULL ? gs_slice_trim(gs_text_slice(region)) : (struct gs_slice){0};
}

bool gs_retry_is_required(const struct gs_request *request) {
    return request->only_replays || request->rest_of_token.length > 0 || has_flag(request, "replayOnly");
}

void gs_retry_restrict(const struct gs_request *request, struct gs_write_request *write) {
    const struct gs_slice region = gs_retry_region(request);
    write->follows_unknown = gs_retry_is_marked(request);
    if (region.bytes != NULL && gs_retry_is_possible(request)) {
        write->names_this_region = gs_slice_is(region, request->service->region);
        write->other_region = write->names_this_region ? (struct gs_slice){0} : region;
    }
    write->only_replays = write->only_replays || gs_retry_is_required(request) ||
                          (request->cross_shard != NULL && write->other_region.bytes != NULL);
}

int gs_retry_reject_lost_token(const struct gs_request *request, struct gs_fault *fault) {
    fault->causal_token = request->rest_of_token;
    return gs_problem_set(&fault->problem, GS_ETOKENLOST, "Causal-Token",
                          "the token covers writes that are lost, unless a suspended region returns with them; this "
                          "attempt was not applied: continue with causalToken, and repeat a write only with its "
                          "original Idempotency-Key and Idempotency-Region");
}

int gs_retry_reject_unknown(const struct gs_request *request, const struct gs_command *command,
                            struct gs_fault *fault) {
    const bool reports_loss = command->progress.write.is_inherited && request->rest_of_token.length > 0;
    int error = gs_readiness_check(request, fault);
    if (error == 0 && command->request.write.other_region.bytes != NULL && !reports_loss) {
        return gs_problem_set(&fault->problem, GS_EWRONGREGION, "Idempotency-Region",
                              "this attempt reached region %s, which did not apply it and has no complete result of an "
                              "earlier one",
                              request->service->region);
    }
    if (error == 0 && request->rest_of_token.length > 0) {
        return gs_retry_reject_lost_token(request, fault);
    }
    return error != 0 ? error
                      : gs_problem_set(
                            &fault->problem, GS_EBUSY, NULL,
                            "this attempt was not applied, and the region has no complete result of an earlier one");
}

void gs_retry_correct_fault(struct gs_request *request) {
    const struct gs_fault_info info = gs_fault_info(request->fault.problem.code);
    if (request->is_applied && info.status == 503 && request->fault.problem.code != GS_ESHUTDOWN) {
        (void)gs_problem_set(&request->fault.problem, GS_EUNCERTAIN, NULL,
                             "the write was applied, but the node cannot read its result now (%s)", info.name);
    }
}
