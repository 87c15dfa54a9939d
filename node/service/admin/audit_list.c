/* GET /audit: who did what, newest first. The cursor is the number of the last entry of the page before. */
#include "node/service/access/audit_filter.h"
#include "node/service/actions/rejections.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>

/* A filter has two names: the audit log's, and that of history and conflicts. Using both is an error. */
static const char *either(const struct gs_request *request, const char *name, const char *other,
                          struct gs_problem *problem) {
    bool has_other = gs_query_text(request, other).bytes != NULL;
    if (has_other && gs_query_text(request, name).bytes != NULL) {
        (void)gs_problem_set(problem, GS_EINVAL, other, "is an alias of %s: use only one of the two", name);
    }
    return has_other ? other : name;
}

static int read_audit_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice kind = gs_query_text(request, "kind");
    const struct gs_slice aggregate = gs_query_text(request, "aggregate");
    const struct gs_slice target = gs_query_text(request, "target");
    char path[GS_AUDIT_TEXT_MAX] = "";
    if (aggregate.length > 0 && target.length > 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "aggregate", "cannot be combined with target");
    }
    if (aggregate.length > 0) {
        (void)snprintf(path, sizeof path, GS_AUDIT_AGGREGATES "%.*s", (int)aggregate.length,
                       (const char *)aggregate.bytes);
    }
    const struct gs_audit_query query = {
        .kind = kind.bytes != NULL ? gs_audit_kind_parse(kind) : -1,
        .subject = gs_query_text(request, either(request, "subject", "actor", &fault->problem)),
        .target = aggregate.length > 0 ? gs_slice_make(path, strcspn(path, ":")) : target,
        .path = gs_slice_make(path, strlen(path)),
        .since_ms = gs_query_time(request, either(request, "since", "from", &fault->problem), 0),
        .until_ms = gs_query_time(request, either(request, "until", "to", &fault->problem), UINT64_MAX),
        .before = gs_query_uint(request, "cursor"),
        .limit = (uint32_t)gs_query_uint(request, "limit"),
    };
    struct gs_buffer *out = &response->body;
    uint64_t next = 0;
    if (fault->problem.code != 0) {
        return fault->problem.code;
    }
    if (request->service->audit == NULL) {
        return gs_fault_set(fault, GS_EUNSUPPORTED);
    }
    gs_json_object(out, NULL);
    gs_json_name(out, "entries");
    int error = gs_audit_query_covered(request->service, request->principal, &query,
                                       gs_query_is(request, "hasReason", "true"), out, &next);
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    if (next != 0) {
        gs_json_format(out, "next", "%" PRIu64, next);
    } else {
        gs_json_null(out, "next");
    }
    if (query.subject.length > 0 && query.before == 0 && query.target.length == 0 &&
        (query.kind < 0 || query.kind == GS_AUDIT_REFUSAL)) {
        gs_request_write_rejections(request, query.subject, query.since_ms, query.until_ms, out);
    }
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

int gs_handle_list_audit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_disk(request, read_audit_log);
}
