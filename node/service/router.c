#include "node/service/router.h"

#include "node/service/access/audit.h"
#include "node/service/access/budget.h"
#include "node/service/access/caller.h"
#include "node/service/access/causal.h"
#include "node/service/access/client.h"
#include "node/service/access/cors.h"
#include "node/service/access/patterns.h"
#include "node/service/access/player.h"
#include "node/service/access/readiness.h"
#include "node/service/access/retry.h"
#include "node/service/access/role.h"
#include "node/service/access/shard_guard.h"
#include "node/service/admin/development.h"
#include "node/service/history/erasure.h"
#include "node/service/request/deadline.h"
#include "node/service/request/encoding.h"
#include "node/service/request/fields.h"
#include "node/service/request/outline.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/text.h>

#include <stdio.h>

/* What always enters the core. */
enum { WRITES = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE };

enum { METHODS_SIZE = 64 };

/* A segment has no NUL, so the end of the path never matches one of its bytes. */
static bool path_matches(const char *path, const struct gs_target *target) {
    for (uint32_t i = 0; i < target->segment_count; i++) {
        const struct gs_slice *segment = &target->segments[i];
        if (*path++ != '/') {
            return false;
        }
        if (*path == '{') {
            path += sizeof "{}" - 1;
            continue;
        }
        for (size_t at = 0; at < segment->length; at++, path++) {
            if ((uint8_t)*path != segment->bytes[at] || *path == '/') {
                return false;
            }
        }
    }
    return *path == '\0';
}

/* The route, or NULL; then `ret_allowed` says which methods the path knows: none, and there is no such path. */
static const struct gs_route *find_route(const struct gs_request *request, uint32_t *ret_allowed) {
    const struct gs_route *end = gs_routes + gs_route_count;
    const struct gs_slice *first = request->target.segments;
    /* No path begins with a parameter, so the first letter rules out most routes. */
    const uint8_t letter = request->target.segment_count > 0 && first->length > 0 ? first->bytes[0] : '\0';
    for (const struct gs_route *route = gs_routes; route < end; route++) {
        if ((uint8_t)route->path[1] == letter && (route->methods & request->method) != 0 &&
            path_matches(route->path, &request->target)) {
            return route;
        }
    }
    *ret_allowed = 0;
    for (const struct gs_route *route = gs_routes; route < end; route++) {
        *ret_allowed |= path_matches(route->path, &request->target) ? route->methods : 0;
    }
    for (size_t i = 0; i < GS_DEVELOPMENT_ROUTES && gs_service_is_development(request->service); i++) {
        *ret_allowed |= path_matches(gs_development_routes[i].path, &request->target) ? GS_METHOD_POST : 0;
        if ((*ret_allowed & request->method) != 0) {
            return &gs_development_routes[i];
        }
    }
    return NULL;
}

static void write_methods(uint32_t methods, char *ret_text, size_t size) {
    static const char *const names[] = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"};
    size_t length = 0;
    ret_text[0] = '\0';
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if ((methods >> i & 1) != 0 && length < size) {
            length += (size_t)snprintf(ret_text + length, size - length, "%s%s", length > 0 ? ", " : "", names[i]);
        }
    }
}

static int check_access(struct gs_request *request, const struct gs_route *route, struct gs_fault *fault) {
    if (route->scopes == 0) {
        return 0;
    }
    int error = gs_request_limit_address(request, fault);
    if (error == 0) {
        error = gs_request_authenticate(request, fault);
    }
    if (error == 0 && request->principal->player) {
        gs_budget_begin(request);
    }
    if (error == 0) {
        error = gs_request_limit_subject(request, fault);
    }
    if (error == 0) {
        error = gs_request_check_ban(request, fault);
    }
    if (error == 0) {
        error = gs_request_read_reason(request, fault);
    }
    if (error == 0 && !gs_principal_has(request->principal, route->scopes)) {
        if (request->principal->player) {
            error = gs_player_admit(request, fault);
            return error != 0 ? error : gs_account_admit(request->budget.account, fault);
        }
        if (route->scopes == GS_SCOPE_ANY) {
            return 0;
        }
        error = gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL, "the token does not have the scope %s",
                               gs_scope_name(route->scopes));
    }
    return error;
}

/* A form or a script on a foreign page can send any body, but not with this type, unless the browser asks us first. */
static int check_media_type(struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice type = {0};
    int error = gs_request_header(request, "Content-Type", &type, fault);
    struct gs_slice essence = {0};
    bool is_json = gs_slice_next(&type, ';', &essence) && gs_slice_is_nocase(essence, "application/json");
    if (error == 0 && !is_json && !gs_request_sends_msgpack(request)) {
        error = gs_fault_set(fault, GS_EMEDIA);
    }
    return error;
}

/* The last step of a successful request. */
static int shape_response(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_fields *fields = request->state;
    if (response->streamed) {
        return 0;
    }
    if (response->body.failed != 0) { /* the text is incomplete, as after a number that is not finite */
        return gs_problem_set(&fault->problem, GS_EUNSUPPORTED, NULL,
                              "the response has a value that is not valid JSON");
    }
    gs_patterns_filter(request, &response->body);
    if (fields != NULL) {
        gs_fields_cut(fields, request->service->gateway, response);
    }
    if (gs_outline_is_wanted(request)) {
        gs_outline_cut(request, response);
    }
    if (gs_request_is_player(request)) {
        gs_player_redact_response(response);
    }
    return request->budget.account != NULL ? gs_budget_fit_response(request, fault) : 0;
}

static int guard_and_handle(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    int error = gs_deadline_begin_handler(request);
    error = error != 0 ? error : gs_shard_guard(request, fault);
    error = error != 0 ? error : gs_route_check_erased(request, fault);
    if (error == GS_EERASED && gs_retry_is_possible(request)) { /* it is rejected after the lookup of its key */
        *fault = (struct gs_fault){0};
        error = 0;
    }
    if (error == 0 && (request->route->scopes & WRITES) != 0) {
        error = gs_readiness_check_write(request, fault);
    }
    return error != 0 ? error : request->route->handle(request, response, fault);
}

/* Clients that have nothing to say send an empty body, or none at all. */
static int accept_body(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    if (gs_request_is_player(request) && gs_player_check_size(request->body.length, &fault->problem) != 0) {
        return fault->problem.code;
    }
    if (gs_text_skip_mark(request->body).length == 0) { /* some tools write a mark before no text at all */
        request->body.length = 0;
    }
    if (request->route->may_lack_it && request->body.length == 0) {
        request->body = gs_text_slice(gs_request_sends_msgpack(request) ? "\x80" : "{}");
    }
    return guard_and_handle(request, response, fault);
}

static int call_handler(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    if (request->route->takes_body) {
        return gs_await_body(request, accept_body);
    }
    return guard_and_handle(request, response, fault);
}

/* The fields become the state of shape_response, unless all are wanted. */
static int read_fields(struct gs_request *request, struct gs_fault *fault) {
    struct gs_fields fields = {0};
    int error = gs_fields_read(request, &fields, fault);
    if (error != 0 || fields.count == 0) {
        return error;
    }
    request->fields = (struct gs_view_fields){.paths = fields.paths, .count = fields.count};
    request->state = gs_arena_copy(&request->arena, &fields, sizeof fields);
    return 0;
}

/* Everything here happens before the body is read. */
static int admit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    (void)response;
    int error = check_access(request, route, fault);
    if (error == 0) {
        error = gs_query_check(request, fault);
    }
    if (error == 0) {
        error = gs_patterns_admit(request, fault);
    }
    if (error == 0) {
        error = read_fields(request, fault);
    }
    if (error == 0 && route->takes_body && request->service->auth_off && request->method != GS_METHOD_DELETE &&
        !request->caller->admitted) {
        error = check_media_type(request, fault);
    }
    if (error == 0 && (route->scopes & WRITES) != 0 &&
        (gs_request_is_pipelined(request) ? gs_deadline_is_at_risk(request)
                                          : gs_gateway_is_overloaded(request->service->gateway))) {
        error = gs_request_shed(request, NULL);
    }
    if (error != 0) {
        return error;
    }
    gs_step_push(request, shape_response);
    /* The guard rejects a token of another shard, unless it can name the shard that owns the request's aggregates. */
    const bool waits = request->principal != NULL && !gs_shard_has_foreign_token(request);
    return waits ? gs_await_causal_header(request, call_handler) : gs_step_then(request, call_handler);
}

static int admit_when_ready(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    (void)fault;
    return gs_readiness_admit(request, admit);
}

/* `allowed`: the methods of the path, none of which is the request's. */
static int reject(struct gs_request *request, uint32_t allowed, struct gs_response *response, struct gs_fault *fault) {
    char methods[METHODS_SIZE];
    write_methods(allowed, methods, sizeof methods);
    if (allowed != 0 && gs_cors_preflight(request, methods, response)) {
        return 0;
    }
    int error = gs_request_limit_address(request, fault);
    if (error == 0 && allowed != 0) {
        error = gs_problem_set(&fault->problem, GS_EMETHOD, NULL,
                               "%s is not allowed on this route; the allowed methods are %s", request->head.method,
                               methods);
    }
    return error != 0 ? error : gs_fault_set(fault, GS_EROUTE);
}

int gs_router_dispatch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    uint32_t allowed = 0;
    int error = gs_target_parse(request->head.path, request->head.query, &request->arena, &request->target, fault);
    if (error != 0) {
        return error;
    }
    request->route = find_route(request, &allowed);
    return request->route != NULL ? gs_role_admit(request, admit_when_ready)
                                  : reject(request, allowed, response, fault);
}

void gs_router_write_allow(struct gs_request *request) {
    char methods[METHODS_SIZE];
    uint32_t allowed = 0;
    if (request->fault.problem.code == GS_EMETHOD && find_route(request, &allowed) == NULL) {
        write_methods(allowed, methods, sizeof methods);
        gs_response_header(&request->response, "Allow", methods);
    }
}
