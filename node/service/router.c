#include "node/service/router.h"

#include "node/base/clock.h"
#include "node/front/http/cors.h"
#include "node/front/http/problem.h"
#include "node/front/http/text.h"
#include "node/service/access/audit.h"
#include "node/service/access/causal.h"
#include "node/service/access/client.h"
#include "node/service/access/patterns.h"
#include "node/service/access/session.h"
#include "node/service/request/fields.h"
#include "node/service/request/outline.h"
#include "node/service/request/query.h"

#include <globalstate/text.h>

#include <stdio.h>

/* What always enters the core. */
enum { WRITES = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE };

enum { METHODS_SIZE = 64 };

static bool path_matches(const char *path, const struct gs_http_target *target) {
    struct gs_slice rest = gs_text_slice(path + 1);
    struct gs_slice part;
    for (uint32_t i = 0; i < target->segment_count; i++) {
        if (!gs_slice_next(&rest, '/', &part) ||
            (!gs_slice_is(part, "{}") && gs_slice_compare(part, target->segments[i]) != 0)) {
            return false;
        }
    }
    return rest.bytes == NULL;
}

/* The route, or NULL; then `ret_allowed` says which methods the path knows: none, and there is no such path. */
static const struct gs_http_route *find_route(const struct gs_http_request *request, uint32_t *ret_allowed) {
    uint32_t allowed = 0;
    for (size_t i = 0; i < gs_http_route_count; i++) {
        if (path_matches(gs_http_routes[i].path, &request->target)) {
            if ((gs_http_routes[i].methods & request->method) != 0) {
                return &gs_http_routes[i];
            }
            allowed |= gs_http_routes[i].methods;
        }
    }
    *ret_allowed = allowed;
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

static int check_access(struct gs_http_request *request, const struct gs_http_route *route,
                        struct gs_http_fault *fault) {
    if (route->scopes == 0) {
        return 0;
    }
    int error = gs_http_client_limit_address(request, fault);
    if (error == 0) {
        error = gs_http_session_authenticate(request, fault);
    }
    if (error == 0) {
        error = gs_http_client_limit_subject(request, fault);
    }
    if (error == 0) {
        error = gs_http_session_check_ban(request, fault);
    }
    if (error == 0) {
        error = gs_http_audit_read_reason(request, fault);
    }
    if (error == 0 && !gs_principal_has(request->principal, route->scopes)) {
        error = gs_problem_set(&fault->problem, GS_HTTP_EFORBIDDEN, NULL, "the token does not have the scope %s",
                               gs_scope_name(route->scopes));
    }
    return error;
}

/* A form or a script on a foreign page can send any body, but not with this type, unless the browser asks us first. */
static int check_media_type(struct gs_http_request *request, struct gs_http_fault *fault) {
    struct gs_slice type = {0};
    int error = gs_http_header_single(request->info, "Content-Type", &type, fault);
    struct gs_slice essence = {0};
    if (error == 0 && (!gs_slice_next(&type, ';', &essence) || !gs_slice_is_nocase(essence, "application/json"))) {
        error = gs_fault_set(fault, GS_HTTP_EMEDIA);
    }
    return error;
}

/* Clients that have nothing to say send a length of 0, or none at all. */
static int read_body(struct gs_http_request *request, struct gs_http_fault *fault) {
    const struct gs_http_framing *framing = &request->framing;
    bool optional = request->route->may_lack_it;
    int error = 0;
    if (!optional || framing->has_length || framing->chunked) {
        error = gs_http_request_read_body(request, fault);
    }
    if (gs_text_skip_mark(request->body).length == 0) { /* some tools write a mark before no text at all */
        request->body.length = 0;
    }
    if (error == 0 && optional && request->body.length == 0) {
        request->body = gs_text_slice("{}");
    }
    return error;
}

static int run_route(struct gs_http_request *request, struct gs_http_response *response, struct gs_http_fault *fault) {
    const struct gs_http_route *route = request->route;
    struct gs_fields fields = {0};
    int error = check_access(request, route, fault);
    if (error == 0) {
        error = gs_query_check(request, fault);
    }
    if (error == 0) {
        error = gs_patterns_admit(request, fault);
    }
    if (error == 0) {
        error = gs_fields_read(request, &fields, fault);
        request->fields = (struct gs_view_fields){.paths = fields.paths, .count = fields.count};
    }
    if (error == 0 && route->takes_body && request->context->auth_off && request->method != GS_HTTP_DELETE) {
        error = check_media_type(request, fault);
    }
    if (error == 0 && (route->scopes & WRITES) != 0 && gs_gateway_is_overloaded(request->context->gateway)) {
        error = gs_fault_set(fault, GS_EOVERLOADED);
    }
    if (error == 0 && request->principal != NULL) {
        error = gs_http_causal_wait(request, fault);
    }
    if (error == 0 && route->takes_body) {
        error = read_body(request, fault);
    }
    error = error != 0 ? error : route->handle(request, response, fault);
    if (error == 0 && gs_patterns_filter(request, &response->body) != 0) {
        error = gs_fault_set(fault, GS_ENOMEM);
    }
    if (error == 0 && fields.count > 0 && gs_fields_cut(&fields, request->context->gateway, response) != 0) {
        error = gs_fault_set(fault, GS_ENOMEM);
    }
    if (error == 0 && gs_outline_is_wanted(request) && gs_outline_cut(request, response) != 0) {
        error = gs_fault_set(fault, GS_ENOMEM);
    }
    return error;
}

/* `methods`: those that the path knows, where the request's is not one of them. */
static int answer(struct gs_http_request *request, char methods[METHODS_SIZE], struct gs_http_response *response,
                  struct gs_http_fault *fault) {
    uint32_t allowed = 0;
    gs_http_client_find(request);
    request->route = find_route(request, &allowed);
    if (request->route != NULL) {
        return run_route(request, response, fault);
    }
    write_methods(allowed, methods, METHODS_SIZE);
    if (allowed != 0 && gs_cors_preflight(request, methods, response)) {
        return 0;
    }
    int error = gs_http_client_limit_address(request, fault);
    if (error == 0 && allowed != 0) {
        error = gs_problem_set(&fault->problem, GS_HTTP_EMETHOD, NULL,
                               "%s is not allowed on this route; the allowed methods are %s",
                               request->info->request_method, methods);
    }
    return error != 0 ? error : gs_fault_set(fault, GS_HTTP_EROUTE);
}

static void count(const struct gs_http_request *request, int status, int error, uint64_t begun_us) {
    struct gs_http_context *context = request->context;
    uint64_t duration_us = gs_mono_us() - begun_us;
    gs_metrics_count(&context->metrics,
                     request->route != NULL ? (size_t)(request->route - gs_http_routes) : GS_METRIC_ROUTES, status,
                     duration_us);
    gs_access_log_write(&context->access_log, request, status, error != 0 ? gs_fault_info(error).name : NULL,
                        duration_us);
}

int gs_http_route_request(struct gs_http_context *context, struct mg_connection *connection) {
    struct gs_http_request request;
    struct gs_http_response response = {0};
    struct gs_http_fault fault = {0};
    char methods[METHODS_SIZE] = "";
    uint64_t begun_us = gs_mono_us();
    atomic_fetch_add_explicit(&context->metrics.under_way, 1, memory_order_relaxed);
    int error = gs_http_request_open(&request, context, connection, &fault);
    response.headers.memory = response.body.memory = request.memory;
    if (error == 0) {
        error = answer(&request, methods, &response, &fault);
    }
    if (error != 0) {
        gs_http_problem_answer(&request, &fault, error == GS_HTTP_EMETHOD ? methods : NULL, &response);
    }
    int status = response.status;
    gs_http_audit(&request, status, error != 0 ? &fault : NULL);
    gs_http_response_send(&request, &response);
    count(&request, status, error, begun_us);
    gs_http_response_close(&response);
    gs_http_request_close(&request);
    atomic_fetch_sub_explicit(&context->metrics.under_way, 1, memory_order_relaxed);
    return status;
}
