#include "node/service/access/token_report.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/service/access/provider.h"
#include "node/service/context.h"

static void count_and_log(const struct gs_request *request, enum gs_token_flaw flaw) {
    struct gs_token_reports *reports = &request->service->token_reports;
    const uint64_t now_ms = gs_mono_ms();
    uint64_t next_ms = atomic_load(&reports->next_line_ms[flaw]);
    atomic_fetch_add_explicit(&reports->rejected[flaw], 1, memory_order_relaxed);
    if (request->service->access_log.level != GS_ACCESS_LOG_OFF && now_ms >= next_ms &&
        atomic_compare_exchange_strong(&reports->next_line_ms[flaw], &next_ms, now_ms + GS_TOKEN_LOG_PAUSE_MS)) {
        gs_log(GS_LOG_INFO, "token_rejected", "%s (%s, request %s)", gs_token_flaw_text(flaw), gs_token_flaw_name(flaw),
               request->id);
    }
}

int gs_token_report(const struct gs_request *request, struct gs_slice token, int error,
                    const struct gs_jwt_outcome *outcome, struct gs_fault *fault) {
    if (error == 0) {
        return 0;
    }
    if (token.length > 0) {
        count_and_log(request, outcome->flaw);
    }
    if (outcome->needs_new_keys && request->service->provider != NULL) {
        gs_key_fetcher_request(gs_provider_fetcher(request->service->provider));
    }
    return gs_token_flaw_is_public(outcome->flaw)
               ? gs_problem_set(&fault->problem, GS_ETOKEN, NULL, "%s", gs_token_flaw_text(outcome->flaw))
               : gs_fault_set(fault, GS_ETOKEN);
}
