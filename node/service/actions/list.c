/* GET /actions: the declarations and statistics of all actions. */
#include "node/runtime/gateway/action_list.h"
#include "node/service/actions/failures.h"
#include "node/service/context.h"
#include "node/service/handlers.h"

#include <globalstate/json_document.h>

static void write_error(const char *name, uint64_t ms, const struct gs_problem *problem, struct gs_buffer *out) {
    gs_json_object(out, name);
    gs_json_time(out, "time", ms);
    gs_json_text(out, "code", gs_fault_info(problem->code).name);
    gs_json_text(out, "detail", problem->detail);
    gs_json_end_object(out);
}

static void write_stats(const struct gs_action_stats *stats, struct gs_buffer *out) {
    gs_json_object(out, "stats");
    gs_json_uint(out, "calls", stats->calls);
    gs_json_uint(out, "rejections", stats->rejections);
    gs_json_uint(out, "failures", stats->failures);
    gs_json_uint(out, "steps", stats->steps);
    if (stats->failures > 0) {
        write_error("lastError", stats->last_error_ms, &stats->last_error, out);
    }
    if (stats->home_rejections > 0) {
        gs_json_uint(out, "homeRejections", stats->home_rejections);
        write_error("lastHomeError", stats->last_home_error_ms, &stats->last_home_error, out);
    }
    gs_json_end_object(out);
}

static void write_item(const struct gs_action_summary *action, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "name", action->name);
    gs_json_bool(out, "players", action->players);
    if (action->args.length > 0) {
        gs_json_value(out, "args", action->args);
    }
    if (action->result.length > 0) {
        gs_json_value(out, "result", action->result);
    }
    write_stats(&action->stats, out);
    gs_json_end_object(out);
}

int gs_handle_list_actions(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    struct gs_action_summary *items = NULL;
    uint32_t count = 0;
    gs_action_list_copy(gs_gateway_actions(request->service->gateway), &request->arena, &items, &count);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_array(&response->body, "items");
    for (uint32_t i = 0; i < count; i++) {
        struct gs_action_stats *stats = &items[i].stats;
        if (stats->last_error_ms <= gs_failures_erased_ms(request->service->failures)) { /* it may quote a player */
            (void)gs_problem_set(&stats->last_error, stats->last_error.code, NULL, "hidden after an erasure");
        }
        write_item(&items[i], &response->body);
    }
    gs_json_end_array(&response->body);
    gs_json_end_object(&response->body);
    return 0;
}
