#include "node/service/access/causal.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/cursor.h"
#include "node/service/access/budget.h"
#include "node/service/access/retry.h"
#include "node/service/request/query.h"

#include <string.h>

int gs_request_wait_ms(const struct gs_request *request, const char *header, uint32_t *ret_ms, struct gs_fault *fault) {
    struct gs_slice text = {0};
    int error = gs_request_header(request, header, &text, fault);
    if (error != 0 || text.bytes == NULL) {
        *ret_ms = GS_CAUSAL_WAIT_DEFAULT_MS;
        return error;
    }
    uint64_t ms = 0;
    text = gs_digits_trim_fraction(text);
    const bool valid = text.length <= 9 && gs_digits_parse(text, &ms);
    *ret_ms = ms < GS_CAUSAL_WAIT_MAX_MS ? (uint32_t)ms : GS_CAUSAL_WAIT_MAX_MS;
    return valid ? 0 : gs_problem_set(&fault->problem, GS_EINVAL, header, "must be a number of milliseconds");
}

struct causal_wait {
    const struct gs_causal_token *token;
    uint64_t began_ms, deadline_ms;
    atomic_uint *waiters; /* not NULL while the request is counted in it */
};

static void leave(void *state) {
    struct causal_wait *wait = state;
    if (wait->waiters != NULL) {
        atomic_fetch_sub(wait->waiters, 1);
        wait->waiters = NULL;
    }
}

static struct gs_suspension_stats get_suspension(struct gs_gateway *gateway) {
    struct gs_node_status status;
    gs_gateway_status(gateway, &status);
    return status.core.suspension;
}

/* Returns GS_ETOKENLOST, with the rest of the token in the fault. During a suspension, the rest includes this region's
 * events. The suspended region could otherwise satisfy it, and give the client another lost token. */
static int write_rest(struct gs_request *request, const struct gs_causal_token *token, uint64_t heard_after_ms) {
    struct gs_gateway *gateway = request->service->gateway;
    struct gs_causal_gate *gate = gs_gateway_causal_gate(gateway);
    struct gs_causal_token *rest = gs_arena_alloc(&request->arena, sizeof *rest);
    char text[GS_CAUSAL_TOKEN_MAX + 1];
    struct gs_buffer out = {0};
    (void)gs_causal_gate_is_lost(gate, token, heard_after_ms, rest);
    if (gs_causal_gate_check(gate, rest, &request->fault.lag) == 0 &&
        get_suspension(gateway).stage != GS_SUSPENSION_NONE) {
        gs_causal_gate_write_token(gate, &out);
    } else {
        gs_causal_token_text(rest, text);
        gs_causal_token_write_mark(gs_causal_gate_shard(gate), gs_gateway_is_successor(gateway), &out);
        gs_buffer_text(&out, text);
    }
    request->fault.causal_token = gs_text_move(&request->arena, &out);
    return GS_ETOKENLOST;
}

static int check_gate(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct causal_wait *wait = request->state;
    struct gs_service *service = request->service;
    struct gs_causal_gate *gate = gs_gateway_causal_gate(service->gateway);
    uint64_t seen = gs_signal_count(gs_causal_gate_signal(gate));
    int error = gs_causal_gate_check(gate, wait->token, &fault->lag);
    (void)response;
    if (error == GS_EBUSY && request->woken == GS_WAKE_STOPPING) {
        error = GS_ESHUTDOWN;
    }
    const bool has_time = error == GS_EBUSY && gs_mono_ms() < wait->deadline_ms;
    /* An unknown origin may have just begun, so the other regions get the whole wait to report it. */
    const uint64_t heard_after_ms = has_time ? UINT64_MAX : wait->began_ms;
    if (error == GS_EBUSY && gs_causal_gate_is_retired(gate)) {
        error = GS_ERETIRED;
    } else if (error == GS_EBUSY && get_suspension(service->gateway).is_fenced) {
        leave(wait); /* clients do not fail over on not_caught_up */
        return gs_problem_set(&fault->problem, GS_EDRAINING, NULL,
                              "this region is fenced, and lacks events that the request requires: use another region");
    } else if (error == GS_EBUSY && gs_causal_gate_is_lost(gate, wait->token, heard_after_ms, NULL)) {
        error = write_rest(request, wait->token, heard_after_ms);
    }
    bool waits = error == GS_EBUSY && has_time;
    if (waits && wait->waiters == NULL) {
        if (gs_budget_begin_wait(request, fault) != 0) {
            return fault->problem.code;
        }
        wait->waiters = &gs_request_long_waits(request)->causal;
        error = atomic_fetch_add(wait->waiters, 1) >= gs_request_waits_max(request) ? GS_EOVERLOADED : error;
    }
    if (waits && error == GS_EBUSY) {
        gs_step_time_as(request, GS_TIMING_CAUSAL);
        return gs_await_signal(request, gs_causal_gate_signal(gate), seen, wait->deadline_ms, check_gate);
    }
    leave(wait);
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

int gs_await_causal(struct gs_request *request, const struct gs_causal_token *token, uint32_t wait_ms,
                    gs_step_fn next) {
    gs_step_push(request, next);
    struct causal_wait *wait = gs_step_state(request, sizeof *wait, leave);
    wait->token = token;
    wait->began_ms = gs_mono_ms();
    wait->deadline_ms = wait_ms > 0 ? wait->began_ms + wait_ms + 1 : 0; /* the clock's value is rounded down */
    return gs_step_then(request, check_gate);
}

struct header_wait {
    const char *header;
    uint32_t wait_ms;
};

static int explain(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct header_wait *wait = request->state;
    (void)response;
    if (fault->problem.code == GS_EBUSY) {
        fault->has_lag = true;
        return gs_problem_set(
            &fault->problem, GS_ENOTCAUGHTUP, wait->header,
            "this region is still missing %llu events that the causal token requires, after waiting %u ms",
            (unsigned long long)fault->lag.events, (unsigned)wait->wait_ms);
    }
    if (fault->problem.code == GS_ETOKENLOST && strcmp(wait->header, "Causal-Token") != 0) {
        return gs_problem_set(&fault->problem, GS_EGONE, wait->header,
                              "refers to events that were lost with a region's disk: read the aggregate again");
    }
    if (fault->problem.code == GS_ETOKENLOST) {
        /* A client takes a final error as proof that no attempt was applied, so the node looks up the key first. */
        request->rest_of_token = fault->causal_token;
        const bool may_replay = fault->lag.events == 0 && gs_retry_is_possible(request);
        return may_replay ? gs_fault_set(fault, 0) : gs_retry_reject_lost_token(request, fault);
    }
    if (fault->problem.code == GS_EOVERLOADED && !request->is_shed) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, wait->header,
                              "%u requests are already waiting for other regions",
                              (unsigned)gs_request_waits_max(request));
    }
    return fault->problem.code;
}

int gs_await_causal_text(struct gs_request *request, const char *header, struct gs_slice text,
                         const struct gs_causal_token **ret_token, gs_step_fn next) {
    struct gs_fault *fault = &request->fault;
    uint32_t wait_ms = 0;
    int error = gs_request_wait_ms(request, "Causal-Wait", &wait_ms, fault);
    if (error != 0) {
        return error;
    }
    gs_step_push(request, next);
    struct header_wait *wait = gs_step_state(request, sizeof *wait, NULL);
    struct gs_causal_token *token = gs_arena_alloc(&request->arena, sizeof *token);
    if (gs_causal_token_is_foreign(text, gs_gateway_causal_gate(request->service->gateway)) ||
        gs_causal_token_parse(text, token) != 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, header, "is not a token issued by a node");
    }
    *wait = (struct header_wait){.header = header, .wait_ms = wait_ms};
    *ret_token = token;
    gs_step_catch(request, explain);
    return gs_await_causal(request, token, wait_ms, NULL);
}

int gs_await_causal_header(struct gs_request *request, gs_step_fn next) {
    struct gs_slice text = {0};
    const struct gs_causal_token *token = NULL;
    uint32_t wait_ms = 0;
    int error = gs_request_header(request, "Causal-Token", &text, &request->fault);
    if (error == 0 && text.bytes != NULL) {
        return gs_await_causal_text(request, "Causal-Token", text, &token, next);
    }
    error = error != 0 ? error : gs_request_wait_ms(request, "Causal-Wait", &wait_ms, &request->fault);
    return error != 0 ? error : gs_step_then(request, next);
}
