#include "node/service/access/player.h"

#include "node/service/context.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>

int gs_player_check_size(uint64_t bytes, struct gs_problem *problem) {
    return bytes <= GS_PLAYER_BODY_MAX
               ? 0
               : gs_problem_set(problem, GS_EBODY, NULL, "the request has %llu bytes; the maximum for a player is %d",
                                (unsigned long long)bytes, GS_PLAYER_BODY_MAX);
}

int gs_player_admit(struct gs_request *request, struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    if (!route->for_players) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                              "a player token cannot use this route, which requires the scope %s",
                              gs_scope_name(route->scopes));
    }
    for (size_t i = 0; i < route->parameter_count; i++) {
        const struct gs_query_parameter *parameter = &route->parameters[i];
        if (!parameter->for_players && gs_query_text(request, parameter->name).bytes != NULL) {
            return gs_problem_set(&fault->problem, GS_EFORBIDDEN, parameter->name,
                                  "a player token cannot use this parameter");
        }
    }
    const char *length = gs_request_find_header(request, "Content-Length");
    uint64_t bytes = 0;
    const bool is_announced = length != NULL && gs_digits_parse(gs_slice_trim(gs_text_slice(length)), &bytes);
    int error = is_announced ? gs_player_check_size(bytes, &fault->problem) : 0;
    if (error != 0 || request->claim != NULL) { /* a pipeline counts a request as soon as it arrives */
        return error;
    }
    return gs_player_claim(request->service->player_quotas, request->principal->subject, GS_PLAYER_HTTP_REQUEST,
                           request->service->requests_max, &request->claim, &fault->problem);
}

static int reject_member(const char *prefix, struct gs_slice name, struct gs_problem *problem) {
    char field[GS_FIELD_SIZE];
    gs_field_join(field, prefix, name);
    return gs_problem_set(problem, GS_EFORBIDDEN, field,
                          "a player cannot send this member; a player's patch looks like "
                          "{\"ops\":[{\"op\":\"set\",\"path\":\"/settings/volume\",\"value\":3}]}");
}

static int check_op(struct gs_slice op, uint32_t number, struct gs_problem *problem) {
    static const char *const names[] = {"once", "keep"};
    for (size_t i = 0; i < sizeof names / sizeof names[0] && gs_value_kind(op) == GS_KIND_MAP; i++) {
        if (gs_map_get(op, names[i]).length > 0) {
            char prefix[GS_FIELD_SIZE];
            (void)snprintf(prefix, sizeof prefix, "/ops/%u", (unsigned)number);
            return reject_member(prefix, gs_text_slice(names[i]), problem);
        }
    }
    return 0;
}

static int check_ops(struct gs_slice ops, struct gs_problem *problem) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, ops.bytes, ops.length);
    const uint32_t count = gs_read_array(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = check_op(gs_skip_value(&reader), i, problem);
    }
    return error;
}

/* A body of another shape passes, and the handler rejects it. */
int gs_player_check_patch(struct gs_slice body, struct gs_problem *problem) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, body.bytes, body.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && error == 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice value = gs_skip_value(&reader);
        if (gs_slice_is(name, "ops")) {
            error = check_ops(value, problem);
        } else if (!gs_slice_is(name, "expectedVersion")) {
            error = reject_member("", name, problem);
        }
    }
    return error;
}

/* The detail of an exceeded budget has only the limit and its setting. */
static bool names_budget(const struct gs_problem *problem) {
    return problem->code == GS_ERATE || (problem->code == GS_ETOOBIG && strstr(problem->detail, "GS_PLAYER_") != NULL);
}

void gs_player_redact_fault(struct gs_fault *fault, bool may_read) {
    struct gs_problem *problem = &fault->problem;
    const int code = problem->code;
    if (code == 0 || code == GS_EACCESS) {
        return;
    }
    if (!may_read) {
        const struct gs_problem full = *problem;
        /* A path of the state can contain a hidden key, and the index of the failed operation can reveal an amount. */
        const char *header = full.field[0] != '/' ? full.field : NULL;
        *fault = (struct gs_fault){.retry_s = fault->retry_s,
                                   .is_unreachable = fault->is_unreachable,
                                   .awaits_failover = fault->awaits_failover,
                                   .causal_token = fault->causal_token};
        (void)gs_problem_set(problem, code, header, "%s",
                             names_budget(&full) ? full.detail : gs_fault_info(code).title);
    } else if (code == GS_EBOUND || code == GS_ERIGHTS) {
        fault->others.count = 0;
        problem->detail[0] = '\0'; /* it says which regions hold how much */
    }
}

/* The members that players may see, in any response. `quoted` is a name with its quotes. */
static bool is_allowed(struct gs_slice quoted) {
    static const char *const names[] = {/* states */
                                        "aggregateType", "aggregateId", "version", "vectorClock", "state", "updatedAt",
                                        "region", "expiresAt", "home", "sizes", "items", "failover", "stateOmitted",
                                        /* entries */
                                        "total", "season", "entries", "next", "cursor", "older", "since", "more",
                                        /* calls of actions */
                                        "result", "resultGone", "eventId",
                                        /* tickets and GET /me */
                                        "ticket", "subject", "playerId"};
    const struct gs_slice name = gs_json_string(quoted);
    bool found = false;
    for (size_t i = 0; i < sizeof names / sizeof names[0] && !found; i++) {
        found = gs_slice_is(name, names[i]);
    }
    return found;
}

static void write_document(struct gs_slice json, struct gs_buffer *out);

static void write_items(struct gs_json_walk *at, struct gs_buffer *out) {
    struct gs_json_walk item = gs_json_walk_into(at->open);
    gs_buffer_byte(out, '[');
    while (gs_json_walk_next(&item)) {
        gs_json_name(out, NULL);
        write_document(item.open, out);
    }
    gs_json_walk_leave(at, &item);
    gs_buffer_byte(out, ']');
}

static void write_document(struct gs_slice json, struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(json);
    gs_buffer_text(out, walk.is_map ? "{" : "null");
    while (walk.is_map && gs_json_walk_next(&walk)) {
        if (!is_allowed(walk.name)) {
            continue;
        }
        gs_json_walk_write_name(&walk, out);
        if (gs_slice_is(walk.name, "\"items\"")) {
            write_items(&walk, out);
        } else {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_buffer_text(out, walk.is_map ? "}" : "");
}

void gs_player_write_view(const struct gs_view *view, struct gs_buffer *out) {
    if (view->servers_part.end == 0) {
        write_document(view->json, out);
        return;
    }
    gs_buffer_append(out, view->json.bytes, view->servers_part.begin);
    gs_buffer_append(out, view->json.bytes + view->servers_part.end, view->json.length - view->servers_part.end);
}

void gs_player_redact_response(struct gs_response *response) {
    const struct gs_slice whole = gs_response_body(response);
    struct gs_buffer redacted = {.memory = response->body.memory};
    if (whole.length == 0 || response->status == 204 || response->status == 304) {
        return;
    }
    if (response->body.length == 0 && response->view->servers_part.end != 0) {
        response->omits_servers_part = true;
        return;
    }
    write_document(whole, &redacted);
    gs_buffer_close(&response->body);
    response->body = redacted;
}
