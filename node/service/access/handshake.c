#include "node/service/access/handshake.h"

#include "node/service/access/audit.h"
#include "node/service/access/caller.h"
#include "node/service/access/readiness.h"
#include "node/service/access/role.h"
#include "node/service/access/shard_guard.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

static struct gs_slice without_port(struct gs_slice host) {
    size_t length = host.length;
    while (length > 0 && host.bytes[length - 1] >= '0' && host.bytes[length - 1] <= '9') {
        length--;
    }
    return length > 0 && host.bytes[length - 1] == ':' ? gs_slice_make(host.bytes, length - 1) : host;
}

static bool is_local(struct gs_slice host) {
    return gs_slice_is_nocase(host, "localhost") || gs_slice_is(host, "127.0.0.1") || gs_slice_is(host, "[::1]");
}

/* The host of "scheme://host:port"; empty if the origin has another form. */
static struct gs_slice host_of(struct gs_slice origin) {
    struct gs_slice scheme;
    bool has_host = gs_slice_next(&origin, ':', &scheme) && origin.length > 2;
    return has_host ? without_port(gs_slice_make(origin.bytes + 2, origin.length - 2)) : (struct gs_slice){0};
}

/* Pages of this machine are allowed, and so is the dashboard, which comes from the same host. */
static bool is_allowed(const struct gs_cors *cors, struct gs_slice origin, struct gs_slice host) {
    struct gs_slice from = host_of(origin);
    bool allowed =
        is_local(from) || (from.length > 0 && from.length == host.length &&
                           strncasecmp((const char *)from.bytes, (const char *)host.bytes, host.length) == 0);
    for (uint32_t i = 0; i < cors->count && !allowed; i++) {
        allowed = gs_slice_is(origin, cors->origins[i]);
    }
    return allowed;
}

/* Browsers send no preflight for a WebSocket, so the origin is checked here. Without tokens, this check is all that
 * keeps a foreign page out, and the host must also be this machine. */
static int check_origin(const struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice host = {0};
    struct gs_slice origin = {0};
    int error = gs_request_header(request, "Host", &host, fault);
    error = error != 0 ? error : gs_request_header(request, "Origin", &origin, fault);
    host = without_port(host);
    if (error == 0 && request->service->auth_off && !is_local(host)) {
        error = gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Host",
                               "when authentication is off, the host must be localhost, 127.0.0.1 or [::1]");
    }
    if (error == 0 && origin.length > 0 && !is_allowed(&request->service->cors, origin, host)) {
        error =
            gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Origin", "this origin is not listed in GS_CORS_ORIGINS");
    }
    return error;
}

static int authenticate(struct gs_request *request, struct gs_slice ticket, struct gs_fault *fault) {
    struct gs_buffer stored = {0};
    struct gs_slice token = {0};
    int error = 0;
    if (ticket.bytes == NULL) {
        error = gs_request_bearer(request, &token, fault);
    } else if (gs_tickets_take(request->service->tickets, ticket, &stored)) {
        token = gs_slice_make(stored.bytes, stored.length);
    } else {
        error = gs_problem_set(&fault->problem, GS_ETOKEN, "ticket", "the ticket is unknown, already used or expired");
    }
    error = error != 0 ? error : gs_request_authenticate_token(request, token, fault);
    gs_buffer_close(&stored);
    return error;
}

int gs_handshake_check(struct gs_request *request, struct gs_slice ticket, struct gs_fault *fault) {
    int error = gs_role_check(request, fault);
    error = error != 0 ? error : gs_readiness_check(request, fault);
    error = error != 0 ? error : gs_request_limit_address(request, fault);
    error = error != 0 ? error : check_origin(request, fault);
    error = error != 0 ? error : gs_shard_guard_handshake(request, fault); /* a ticket is valid in one shard only */
    error = error != 0 ? error : authenticate(request, ticket, fault);
    error = error != 0 ? error : gs_request_limit_subject(request, fault);
    error = error != 0 ? error : gs_request_check_ban(request, fault);
    return error != 0 ? error : gs_request_read_reason(request, fault);
}

int gs_handshake_check_renewal(struct gs_request *request, struct gs_slice token, const struct gs_principal *present,
                               struct gs_fault *fault) {
    int error = gs_request_limit_address(request, fault);
    error = error != 0 ? error : gs_request_authenticate_token(request, token, fault);
    error = error != 0 ? error : gs_request_limit_subject(request, fault);
    if (error == 0 && (gs_slice_compare(request->principal->subject, present->subject) != 0 ||
                       request->principal->player != present->player)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, "/token",
                              "the new token must have the same subject as the connection");
    }
    return error != 0 ? error : gs_request_check_ban(request, fault);
}

void gs_handshake_audit(struct gs_request *request) {
    static const struct gs_route stream = {.methods = GS_METHOD_GET, .path = "/stream", .scopes = GS_SCOPE_STATE_READ};
    int error = request->fault.problem.code;
    request->route = &stream;
    (void)gs_request_audit(request, error != 0 ? gs_fault_info(error).status : 101,
                           error != 0 ? &request->fault : NULL);
}
