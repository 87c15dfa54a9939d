#include "node/service/access/audit.h"

#include "node/base/clock.h"
#include "node/service/access/address.h"
#include "node/service/access/audit_reason.h"
#include "node/service/access/readiness.h"
#include "node/service/access/role.h"
#include "node/service/access/trace_context.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

enum { NAMED_MAX = 4 /* rules */, METHOD_MAX = 16 /* characters */ };
enum { WRITING = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE | GS_SCOPE_SYNC_WRITE };

static enum gs_audit_kind kind_of(const struct gs_route *route, int status) {
    if (status >= 400) {
        return GS_AUDIT_REFUSAL;
    }
    if (route->scopes == GS_SCOPE_ADMIN) {
        return GS_AUDIT_ADMIN;
    }
    return (route->scopes & WRITING) != 0 ? GS_AUDIT_WRITE : GS_AUDIT_READ;
}

/* The rules that a write breaks, each once. Their names are few, whatever the write was: what is summed stays small. */
static void name_rules(const struct gs_violations *violations, struct gs_buffer *out) {
    struct gs_slice named[NAMED_MAX];
    uint32_t count = 0;
    for (uint32_t at = 0; at < violations->count; at++) {
        struct gs_slice rule = gs_slice_make(violations->items[at].rule, strlen(violations->items[at].rule));
        bool is_new = count < NAMED_MAX;
        for (uint32_t i = 0; i < count; i++) {
            is_new = is_new && gs_slice_compare(named[i], rule) != 0;
        }
        if (is_new) {
            gs_buffer_text(out, count == 0 ? " (" : ", ");
            gs_buffer_append(out, rule.bytes, rule.length);
            named[count++] = rule;
        }
    }
    gs_buffer_text(out, count > 0 ? ")" : "");
}

void gs_request_audit_remark(struct gs_request *request, struct gs_slice text) {
    const void *copy = text.length > 0 ? gs_arena_copy(&request->arena, text.bytes, text.length) : NULL;
    request->remark = gs_slice_make(copy, copy != NULL ? text.length : 0);
}

int gs_request_read_reason(struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice value = {0};
    int error = gs_request_header(request, GS_AUDIT_REASON_HEADER, &value, fault);
    return error != 0 ? error
                      : gs_audit_reason_accept(request->service, request->principal, value, &request->arena,
                                               &request->reason, fault);
}

void gs_request_audit(const struct gs_request *request, int status, const struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    struct gs_audit *audit = request->service->audit;
    bool exempt = request->leaves_no_trace && status < 400 && request->reason.length == 0;
    if (audit == NULL || (route != NULL && route->scopes == 0) || exempt || gs_role_is_rejection(fault) ||
        gs_readiness_is_rejection(request, fault)) {
        return; /* Not audited: routes that need no token, and successful volatile writes without a reason. */
    }
    const char *path = request->head.path;
    struct gs_buffer action = {.memory = request->memory};
    char address[INET6_ADDRSTRLEN];
    gs_buffer_append(&action, request->head.method, strnlen(request->head.method, METHOD_MAX));
    gs_buffer_byte(&action, ' ');
    gs_buffer_text(&action, route != NULL ? route->path : "?");
    if (fault != NULL && fault->violations.count > 0) {
        name_rules(&fault->violations, &action);
    } else if (status < 400 && request->remark.length > 0) {
        gs_buffer_printf(&action, " (%.*s)", (int)request->remark.length, (const char *)request->remark.bytes);
    }
    struct gs_audit_entry entry = {
        .kind = route != NULL ? kind_of(route, status) : GS_AUDIT_REFUSAL,
        .time_ms = gs_wall_ms(),
        .action = gs_slice_make(action.bytes, action.length),
        .status = status,
        .request_id = gs_text_slice(request->id),
        .traceparent = gs_request_traceparent(request),
        .reason = request->reason,
    };
    gs_client_address_text(&request->client, address);
    entry.address = gs_text_slice(address);
    if (request->principal != NULL) {
        entry.subject = request->principal->subject;
    }
    if (path != NULL) {
        entry.target = gs_text_slice(path);
    }
    if (fault != NULL) {
        entry.code = gs_text_slice(gs_fault_info(fault->problem.code).name);
    }
    gs_audit_add(audit, &entry);
    gs_buffer_close(&action);
}
