#include "node/service/history/look.h"

#include "node/base/assertion.h"
#include "node/history/finding.h"
#include "node/service/request/deadline.h"
#include "node/service/request/view.h"

static int read_store(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, NULL);
}

int gs_await_look(struct gs_request *request, gs_step_fn step) {
    gs_command_free(request->origins);
    request->origins = gs_command_new(GS_COMMAND_ORIGINS);
    gs_step_push(request, step);
    return gs_await_success(request, request->origins, read_store);
}

int gs_look_open(struct gs_request *request, struct gs_look *look, struct gs_fault *fault) {
    struct gs_gateway *gateway = request->service->gateway;
    GS_ASSERT(request->origins != NULL);
    look->names = request->origins;
    request->origins = NULL;
    look->final_ms = look->names->result.origins.final_ms;
    look->past.origins = look->names->result.origins.names;
    look->past.origin_count = look->names->result.origins.count;
    look->past.shard = look->names->result.origins.shard;
    look->past.region = request->service->region;
    look->past.checks_index = true;
    look->pool = gs_gateway_history(gateway);
    if (look->pool == NULL) {
        return gs_fault_set(fault, GS_EUNSUPPORTED);
    }
    const int error = gs_history_borrow_until(look->pool, gs_deadline_ms(request), &look->past.reader);
    if (error == GS_EOVERLOADED) {
        (void)gs_deadline_check(request); /* marks a missed deadline as load */
    }
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

void gs_look_close(struct gs_look *look) {
    if (look->past.reader != NULL) {
        gs_history_return(look->pool, look->past.reader);
    }
    gs_command_free(look->names);
}

int gs_look_settle(const struct gs_request *request, const struct gs_look *look, struct gs_finder **ret_finder,
                   struct gs_fault *fault) {
    uint64_t left = 0;
    if (request->service->finding == NULL) {
        return gs_fault_set(fault, GS_EUNSUPPORTED);
    }
    int error = gs_finding_settle(request->service->finding, look->past.reader, ret_finder, &left);
    return error == 0 ? 0
           : error != GS_EINDEXING
               ? gs_fault_set(fault, error)
               : gs_problem_set(&fault->problem, error, NULL, "the search index is being built: %llu records remain",
                                (unsigned long long)left);
}

static bool covers(const void *context, struct gs_slice type, struct gs_slice id) {
    return gs_principal_covers_events(context, type, id);
}

struct gs_past_filter gs_look_filter_of(const struct gs_principal *principal) {
    return (struct gs_past_filter){
        .covers = covers, .context = principal, .shows_reasons = gs_principal_has(principal, GS_SCOPE_AUDIT_READ)};
}

struct gs_past_filter gs_look_filter(const struct gs_request *request) {
    return gs_look_filter_of(request->principal);
}

int gs_look_gone(const struct gs_look *look, struct gs_slice type, struct gs_slice id, struct gs_fault *fault) {
    struct gs_past_oldest oldest = {0};
    if (gs_past_oldest(&look->past, type, id, &oldest) == 0 && oldest.gone > 0) {
        fault->oldest = (struct gs_oldest){.present = true, .version = oldest.version, .ms = gs_hlc_ms(oldest.updated)};
    }
    return GS_EGONE;
}

int gs_volatile_fault(struct gs_slice type, struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, GS_EVOLATILE, NULL,
                          "aggregates of type %.*s are volatile: they have no history", (int)type.length,
                          (const char *)type.bytes);
}

struct volatile_check {
    struct gs_slice type, id;
    struct gs_problem not_found;
};

static int choose_fault(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct volatile_check *check = request->state;
    (void)response;
    if (request->view != NULL && request->view->is_volatile) {
        return gs_volatile_fault(check->type, fault);
    }
    fault->problem = check->not_found;
    return GS_ENOTFOUND;
}

static int check_volatile(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct volatile_check *check = request->state;
    (void)response;
    if (fault->problem.code != GS_ENOTFOUND) {
        return fault->problem.code;
    }
    check->not_found = fault->problem;
    gs_step_catch(request, choose_fault);
    return gs_await_view(request, check->type, check->id, NULL, NULL);
}

void gs_catch_volatile(struct gs_request *request, struct gs_slice type, struct gs_slice id) {
    void *state = request->state;
    struct volatile_check *check = gs_step_state(request, sizeof *check, NULL);
    check->type = type;
    check->id = id;
    gs_step_catch(request, check_volatile);
    request->state = state;
}

int gs_look_feed_gone(const struct gs_base *base, struct gs_fault *fault) {
    fault->oldest = (struct gs_oldest){.present = true, .position = base->position + 1, .ms = gs_hlc_ms(base->clock)};
    return gs_problem_set(&fault->problem, GS_EGONE, "since",
                          "events from that position are no longer retained: the feed is complete from %llu.0",
                          (unsigned long long)base->position + 1);
}
