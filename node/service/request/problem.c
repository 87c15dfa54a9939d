#include "node/service/request/problem.h"

#include "node/model/render/render.h"
#include "node/service/context.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>

/* What a rule engine says about one field; the ops' own checks are rules like others. */
static void write_violation(const struct gs_problem *problem, struct gs_fault_info info, const char *detail,
                            struct gs_buffer *out) {
    gs_json_array(out, "violations");
    gs_json_object(out, NULL);
    gs_json_text(out, "rule", info.name);
    gs_json_text(out, "path", problem->field);
    gs_json_text(out, "detail", detail);
    gs_json_end_object(out);
    gs_json_end_array(out);
}

static void write_lag(const struct gs_causal_lag *lag, struct gs_buffer *out) {
    gs_json_object(out, "behind");
    gs_json_uint(out, "events", lag->events);
    gs_json_object(out, "regions");
    for (uint32_t i = 0; i < lag->count; i++) {
        gs_json_uint(out, lag->regions[i].region, lag->regions[i].events);
    }
    gs_json_end_object(out);
    gs_json_end_object(out);
}

static void write_others(const struct gs_rights_shown *others, struct gs_buffer *out) {
    gs_json_object(out, "rights");
    for (uint32_t i = 0; i < others->count; i++) {
        gs_json_int(out, others->regions[i].region, others->regions[i].rights);
    }
    gs_json_end_object(out);
}

static void write_home(const struct gs_home_shown *home, struct gs_buffer *out) {
    gs_json_object(out, "home");
    gs_json_text(out, "region", home->region);
    if (home->heard_ms > 0) {
        gs_json_time(out, "heard", home->heard_ms);
    }
    gs_json_end_object(out);
}

static void write_oldest(const struct gs_oldest *oldest, struct gs_buffer *out) {
    gs_json_object(out, "oldest");
    if (oldest->version > 0) {
        gs_json_uint(out, "version", oldest->version);
    } else {
        gs_json_format(out, "cursor", "%" PRIu64 ".0", oldest->position);
    }
    gs_json_time(out, "time", oldest->ms);
    gs_json_end_object(out);
}

void gs_fault_write(const struct gs_fault *fault, const char *request_id, struct gs_buffer *out) {
    const struct gs_problem *problem = &fault->problem;
    struct gs_fault_info info = gs_fault_info(problem->code);
    static const char no_store[] =
        "the region's store is unavailable or full, or the node is reloading it, as it does after a suspension";
    const char *detail = problem->detail[0] != '\0'   ? problem->detail
                         : problem->code == GS_ESTORE ? no_store
                                                      : info.title;
    gs_json_object(out, NULL);
    gs_json_format(out, "type", "urn:globalstate:problem:%s", info.name);
    gs_json_text(out, "title", info.title);
    gs_json_int(out, "status", info.status);
    gs_json_text(out, "code", info.name);
    gs_json_text(out, "detail", detail);
    if (problem->field[0] != '\0') {
        gs_json_text(out, "field", problem->field);
    }
    if (fault->line > 0) {
        gs_json_uint(out, "line", fault->line);
    }
    if (fault->traceback.length > 0) {
        gs_json_slice(out, "traceback", fault->traceback);
    }
    if (fault->output.length > 0) {
        gs_json_slice(out, "output", fault->output);
    }
    if (problem->code == GS_EBOUND) {
        gs_json_text(out, "reason", fault->is_unreachable ? "unreachable" : "insufficient");
    } else if (fault->reason.length > 0) {
        gs_json_slice(out, "reason", fault->reason);
    }
    if (fault->has_current_version) {
        gs_json_uint(out, "currentVersion", fault->current_version);
    }
    if (fault->current_tag != NULL) {
        gs_json_text(out, "currentETag", fault->current_tag);
    }
    if (fault->oldest.present) {
        write_oldest(&fault->oldest, out);
    }
    if (fault->others.count > 0) {
        write_others(&fault->others, out);
    }
    if (fault->home.region[0] != '\0') {
        write_home(&fault->home, out);
    }
    if (fault->awaits_failover) {
        gs_json_text(out, "failover", "pending");
    }
    if (fault->load_retry_ms > 0) {
        gs_json_bool(out, "load", true);
        gs_json_uint(out, "retryAfterMs", fault->load_retry_ms);
    }
    if (fault->has_stored) {
        gs_json_uint(out, "storedIn", fault->stored_count);
    }
    if (fault->created.length > 0) {
        gs_json_name(out, "created");
        gs_buffer_append(out, fault->created.bytes, fault->created.length);
    }
    if (problem->code == GS_EWRONGSHARD) {
        gs_json_uint(out, "shard", fault->shard.index);
    }
    if (fault->shard.count != 0) {
        gs_json_uint(out, "shards", fault->shard.count);
    }
    if (fault->has_lag) {
        write_lag(&fault->lag, out);
    }
    if (problem->code == GS_ETOKENLOST || (problem->code == GS_ENOTCAUGHTUP && fault->causal_token.length > 0)) {
        gs_json_slice(out, "causalToken", fault->causal_token);
    }
    if (fault->violations.count > 0) {
        gs_json_array(out, "violations");
        gs_render_violations(&fault->violations, out);
        gs_json_end_array(out);
    } else if (info.status == 422) {
        write_violation(problem, info, detail, out);
    }
    if (request_id != NULL) {
        gs_json_text(out, "requestId", request_id);
    }
    gs_json_end_object(out);
}

void gs_fault_respond(const struct gs_request *request, const struct gs_fault *fault, struct gs_response *response) {
    struct gs_history_pool *history = gs_gateway_history(request->service->gateway);
    if (fault->problem.code == GS_ECORRUPT && history != NULL) {
        gs_history_pool_note_damage(history); /* whoever runs this region hears of it, too */
    }
    gs_response_close(response);
    response->status = gs_fault_info(fault->problem.code).status;
    response->content_type = "application/problem+json";
    if (response->status == 503 || response->status == 429 || fault->is_unreachable) {
        char seconds[12];
        snprintf(seconds, sizeof seconds, "%u", fault->retry_s != 0 ? (unsigned)fault->retry_s : GS_RETRY_AFTER_S);
        gs_response_header(response, "Retry-After", seconds);
    } else if (response->status == 401) {
        bool sent = gs_request_find_header(request, "Authorization") != NULL;
        gs_response_header(response, "WWW-Authenticate", sent ? "Bearer error=\"invalid_token\"" : "Bearer");
    }
    if (fault->current_tag != NULL) {
        gs_response_header(response, "ETag", fault->current_tag);
    }
    if (fault->location != NULL) {
        gs_response_header(response, "Location", fault->location);
    }
    gs_fault_write(fault, request->id, &response->body);
}
