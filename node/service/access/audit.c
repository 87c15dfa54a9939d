#include "node/service/access/audit.h"

#include "node/base/clock.h"
#include "node/service/access/address.h"
#include "node/service/access/audit_reason.h"
#include "node/service/access/readiness.h"
#include "node/service/access/role.h"
#include "node/service/access/trace_context.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

#include <stdlib.h>

enum { NAMED_MAX = 4 /* rules */, METHOD_MAX = 16 /* characters */ };
enum { WRITING = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE | GS_SCOPE_SYNC_WRITE };

static const char dry_run[] = "dry run";

/* A route rejects the parameter dryRun unless it supports it, so no write can pass as a dry run. */
static bool is_dry_run(const struct gs_request *request) {
    return request->route != NULL &&
           (request->remark.bytes == (const uint8_t *)dry_run || gs_query_is(request, "dryRun", "true") ||
            strcmp(request->route->path, "/rollback/consequences") == 0);
}

/* An export is the only read that always has its own entry, because it hands out personal data. */
static enum gs_audit_kind kind_of(const struct gs_request *request, int status) {
    const struct gs_route *route = request->route;
    if (route == NULL || status >= 400) {
        return GS_AUDIT_REFUSAL;
    }
    const bool is_read = (request->method & (GS_METHOD_GET | GS_METHOD_HEAD)) != 0;
    if (is_dry_run(request) || (is_read && strstr(route->path, "/export") == NULL)) {
        return GS_AUDIT_READ;
    }
    if (route->scopes == GS_SCOPE_ADMIN) {
        return GS_AUDIT_ADMIN;
    }
    return (route->scopes & WRITING) != 0 ? GS_AUDIT_WRITE : GS_AUDIT_READ;
}

/* Lists each violated rule once. There are few rule names, so the number of summed audit entries stays small. */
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
    request->remark = text.length > 0 ? gs_text_copy(&request->arena, text) : (struct gs_slice){0};
}

void gs_request_audit_dry_run(struct gs_request *request) {
    request->remark = gs_text_slice(dry_run);
}

int gs_request_read_reason(struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice value = {0};
    int error = gs_request_header(request, GS_AUDIT_REASON_HEADER, &value, fault);
    return error != 0 ? error
                      : gs_audit_reason_accept(request->service, request->principal, value, &request->arena,
                                               &request->reason, fault);
}

/* Returns "/a/b/c" in the arena. */
static struct gs_slice join_path(const struct gs_slice *segments, uint32_t count, struct gs_arena *arena) {
    size_t length = count;
    for (uint32_t i = 0; i < count; i++) {
        length += segments[i].length;
    }
    uint8_t *bytes = gs_arena_alloc(arena, length);
    size_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        bytes[at++] = '/';
        memcpy(bytes + at, segments[i].bytes, segments[i].length);
        at += segments[i].length;
    }
    return gs_slice_make(bytes, at);
}

static int compare_paths(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

static struct gs_audit_request *audited(struct gs_request *request) {
    if (request->audited == NULL) {
        request->audited = gs_arena_alloc(&request->arena, sizeof *request->audited);
        *request->audited = (struct gs_audit_request){.spans.memory = request->memory};
    }
    return request->audited;
}

int gs_request_audit_begin(struct gs_request *request, struct gs_fault *fault) {
    struct gs_audit *audit = request->service->audit;
    if (audit != NULL && request->audited == NULL && request->reason.length > 0 && gs_audit_is_away(audit)) {
        return gs_problem_set(&fault->problem, GS_ESTORE, NULL,
                              "the audit log cannot store the write's reason now; this attempt was not applied");
    }
    if (audit != NULL) {
        gs_audit_begin_request(audit, audited(request));
    }
    return 0;
}

static void list_written(struct gs_request *request, const struct gs_command *command) {
    size_t capacity = 1;
    size_t count = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        capacity += command->request.write.writes[i].change_count;
    }
    struct gs_slice *paths = gs_arena_alloc(&request->arena, capacity * sizeof *paths);
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        const struct gs_write_result *result = &command->result.write.items[i];
        const bool is_audited =
            result->error == 0 && !result->unchanged && (!result->is_volatile || request->reason.length > 0);
        for (uint32_t j = 0; is_audited && j < write->change_count; j++) {
            const struct gs_slice segments[] = {gs_text_slice("state"), write->changes[j].aggregate_type,
                                                write->changes[j].aggregate_id};
            paths[count++] = join_path(segments, 3, &request->arena);
        }
    }
    qsort(paths, count, sizeof *paths, compare_paths);
    size_t distinct = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || gs_slice_compare(paths[distinct - 1], paths[i]) != 0) {
            paths[distinct++] = paths[i];
        }
    }
    request->audited->paths = paths;
    request->audited->path_count = distinct;
}

/* A write that fails with GS_ENOTSTORED is applied. Without a reason its entry is summed, and so has no path. */
void gs_request_audit_write(struct gs_request *request, const struct gs_command *command) {
    const struct gs_write_result *items = command->result.write.items;
    bool is_written =
        request->audited != NULL && items != NULL && (command->error == 0 || command->error == GS_ENOTSTORED);
    for (uint32_t i = 0; is_written && command->request.write.atomic && i < command->request.write.count; i++) {
        is_written = items[i].error == 0;
    }
    for (uint32_t i = 0; is_written && i < command->request.write.count; i++) {
        if (items[i].error == 0 && items[i].seq != 0 && !items[i].replayed) {
            const struct gs_audit_span span = {items[i].clock, items[i].clock, items[i].seq, items[i].seq};
            gs_buffer_append(&request->audited->spans, &span, sizeof span);
        }
    }
    if (is_written && (request->target.segment_count < 3 || (command->error != 0 && request->reason.length == 0))) {
        list_written(request, command);
    }
}

/* Clients may percent-encode an id, as in "guild%3Ared". The entries of one aggregate must share one path. */
static struct gs_slice target_of(struct gs_request *request) {
    const struct gs_target *target = &request->target;
    const struct gs_slice sent = gs_text_slice(request->head.path);
    bool decodes = memchr(sent.bytes, '%', sent.length) != NULL && request->route != NULL &&
                   (gs_slice_is(target->segments[0], "state") || gs_slice_is(target->segments[0], "events"));
    for (uint32_t i = 0; decodes && i < target->segment_count; i++) {
        decodes = gs_id_valid(target->segments[i]);
    }
    const struct gs_slice path = decodes ? join_path(target->segments, target->segment_count, &request->arena) : sent;
    return path.length > 0 ? path : sent;
}

/* An entry with a reason has the timestamp of its first event, so that the event leads to its reason. */
static uint64_t time_of(const struct gs_request *request) {
    if (request->reason.length == 0 || request->audited == NULL || request->audited->spans.length == 0) {
        return gs_wall_ms();
    }
    return gs_hlc_ms(((const struct gs_audit_span *)request->audited->spans.bytes)->first);
}

static bool awaits_entry(const struct gs_request *request, const struct gs_audit_entry *entry) {
    const bool is_change = (request->method & (GS_METHOD_GET | GS_METHOD_HEAD)) == 0 && !request->response.streamed;
    const bool has_written =
        entry->kind == GS_AUDIT_WRITE || (request->audited != NULL && request->audited->spans.length > 0);
    return is_change && (entry->kind == GS_AUDIT_ADMIN || (has_written && entry->reason.length > 0));
}

int gs_request_audit_check(struct gs_request *request) {
    if (request->audited == NULL || request->audited->wake == NULL || !request->audited->has_failed) {
        return 0;
    }
    request->fault = (struct gs_fault){0};
    return gs_problem_set(&request->fault.problem, GS_EUNCERTAIN, NULL,
                          "the request was carried out, but its audit entry is not stored yet");
}

bool gs_request_audit(struct gs_request *request, int status, const struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    struct gs_audit *audit = request->service->audit;
    bool exempt = request->leaves_no_trace && status < 400 && request->reason.length == 0;
    if (audit == NULL || (route != NULL && route->scopes == 0) || exempt || gs_role_is_rejection(fault) ||
        gs_readiness_is_rejection(request, fault)) {
        /* Not audited: routes that need no token, and successful volatile writes without a reason. */
        return request->audited != NULL && gs_audit_add_request(audit, NULL, request->audited);
    }
    struct gs_buffer action = {.memory = request->memory};
    char address[INET6_ADDRSTRLEN];
    gs_buffer_append(&action, request->head.method, strnlen(request->head.method, METHOD_MAX));
    gs_buffer_byte(&action, ' ');
    gs_buffer_text(&action, route != NULL ? route->path : "?");
    if (is_dry_run(request)) {
        gs_buffer_printf(&action, " (%s)", dry_run);
    } else if (fault != NULL && fault->violations.count > 0) {
        name_rules(&fault->violations, &action);
    } else if (status < 400 && request->remark.length > 0) {
        gs_buffer_printf(&action, " (%.*s)", (int)request->remark.length, (const char *)request->remark.bytes);
    }
    struct gs_audit_entry entry = {
        .kind = kind_of(request, status),
        .time_ms = time_of(request),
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
    if (request->head.path != NULL) {
        entry.target = target_of(request);
    }
    if (fault != NULL) {
        entry.code = gs_text_slice(gs_fault_info(fault->problem.code).name);
    }
    if (awaits_entry(request, &entry)) {
        audited(request)->wake = request->steps.completion.wake;
        request->audited->context = request->steps.completion.context;
    }
    struct gs_audit_request plain = {0};
    const bool waits = gs_audit_add_request(audit, &entry, request->audited != NULL ? request->audited : &plain);
    gs_buffer_close(&action);
    return waits;
}
