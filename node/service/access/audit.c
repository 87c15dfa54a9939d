#include "node/service/access/audit.h"

#include "node/base/clock.h"
#include "node/service/access/address.h"
#include "node/service/access/audit_reason.h"
#include "node/service/access/readiness.h"
#include "node/service/access/role.h"
#include "node/service/access/trace_context.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

#include <stdlib.h>

enum { NAMED_MAX = 4 /* rules */, METHOD_MAX = 16 /* characters */ };
enum { WRITING = GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE | GS_SCOPE_SYNC_WRITE };

struct gs_audit_paths {
    size_t count;
    struct gs_slice items[]; /* sorted; a path may occur several times */
};

static enum gs_audit_kind kind_of(const struct gs_route *route, int status) {
    if (status >= 400) {
        return GS_AUDIT_REFUSAL;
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

/* Returns "/a/b/c" in the arena, or an empty slice when out of memory. */
static struct gs_slice join_path(const struct gs_slice *segments, uint32_t count, struct gs_arena *arena) {
    size_t length = count;
    for (uint32_t i = 0; i < count; i++) {
        length += segments[i].length;
    }
    uint8_t *bytes = gs_arena_alloc(arena, length);
    size_t at = 0;
    for (uint32_t i = 0; bytes != NULL && i < count; i++) {
        bytes[at++] = '/';
        memcpy(bytes + at, segments[i].bytes, segments[i].length);
        at += segments[i].length;
    }
    return gs_slice_make(bytes, at);
}

static int compare_paths(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* NULL if an atomic batch has failed, or when out of memory. */
static struct gs_audit_paths *list_written(struct gs_request *request, const struct gs_command *command) {
    size_t capacity = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (command->request.write.atomic && command->result.write.items[i].error != 0) {
            return NULL;
        }
        capacity += command->request.write.writes[i].change_count;
    }
    struct gs_audit_paths *paths = gs_arena_alloc(&request->arena, sizeof *paths + capacity * sizeof *paths->items);
    if (paths == NULL) {
        return NULL;
    }
    paths->count = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        const struct gs_write_result *result = &command->result.write.items[i];
        const bool is_audited =
            result->error == 0 && !result->unchanged && (!result->is_volatile || request->reason.length > 0);
        for (uint32_t j = 0; is_audited && j < write->change_count; j++) {
            const struct gs_slice segments[] = {gs_text_slice("state"), write->changes[j].aggregate_type,
                                                write->changes[j].aggregate_id};
            paths->items[paths->count++] = join_path(segments, 3, &request->arena);
        }
    }
    qsort(paths->items, paths->count, sizeof *paths->items, compare_paths);
    return paths;
}

/* A write that fails with GS_ENOTSTORED is applied. Without a reason its entry is summed, and so has no path. */
void gs_request_audit_write(struct gs_request *request, const struct gs_command *command) {
    const bool is_in_path = request->target.segment_count >= 3;
    if (command->error == GS_ENOTSTORED ? !is_in_path || request->reason.length == 0
                                        : command->error == 0 && !is_in_path) {
        request->written = command->result.write.items != NULL ? list_written(request, command) : NULL;
    }
}

static void add_references(struct gs_audit *audit, struct gs_audit_entry entry, const struct gs_audit_paths *paths) {
    entry.kind = GS_AUDIT_WRITE;
    entry.is_reference = true;
    for (size_t i = 0; i < paths->count; i++) {
        if (i == 0 || gs_slice_compare(paths->items[i - 1], paths->items[i]) != 0) {
            entry.target = paths->items[i];
            gs_audit_add(audit, &entry);
        }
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

void gs_request_audit(struct gs_request *request, int status, const struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    struct gs_audit *audit = request->service->audit;
    bool exempt = request->leaves_no_trace && status < 400 && request->reason.length == 0;
    if (audit == NULL || (route != NULL && route->scopes == 0) || exempt || gs_role_is_rejection(fault) ||
        gs_readiness_is_rejection(request, fault)) {
        return; /* Not audited: routes that need no token, and successful volatile writes without a reason. */
    }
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
    if (request->head.path != NULL) {
        entry.target = target_of(request);
    }
    if (fault != NULL) {
        entry.code = gs_text_slice(gs_fault_info(fault->problem.code).name);
    }
    gs_audit_add(audit, &entry);
    if (request->written != NULL) {
        add_references(audit, entry, request->written);
    }
    gs_buffer_close(&action);
}
