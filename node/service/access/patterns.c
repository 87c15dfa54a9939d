#include "node/service/access/patterns.h"

#include "node/base/assertion.h"
#include "node/base/secret_types.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

static int reject(struct gs_slice type, struct gs_slice id, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EFORBIDDEN, NULL, "the token's aggregates do not include %.*s/%.*s",
                          (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
}

int gs_patterns_require_type(const struct gs_principal *principal, struct gs_slice type, struct gs_problem *problem) {
    return gs_principal_covers_type(principal, type) ? 0 : reject(type, gs_text_slice("*"), problem);
}

static bool names_barred_type(const struct gs_request *request) {
    const enum gs_pattern_policy policy = request->route->patterns;
    return (policy == GS_PATTERNS_AGGREGATE || policy == GS_PATTERNS_TYPE) &&
           gs_principal_is_barred(request->principal, request->target.segments[1]) &&
           (gs_type_is_secret(request->target.segments[1]) || request->route->scopes != GS_SCOPE_EVENTS_READ);
}

int gs_patterns_admit(struct gs_request *request, struct gs_fault *fault) {
    GS_ASSERT(request->route != NULL);
    const struct gs_principal *principal = request->principal;
    struct gs_slice type = {0};
    struct gs_slice id = {0};
    int error = 0;
    if (principal != NULL && names_barred_type(request)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL, "this type requires the scope %s",
                              gs_type_is_secret(request->target.segments[1]) ? "admin" : "audit:read");
    }
    if (principal == NULL || !principal->limited) {
        return 0;
    }
    switch (request->route->patterns) {
    case GS_PATTERNS_AGGREGATE:
        error = gs_request_aggregate(request, &type, &id, fault);
        return error != 0 || gs_principal_covers_events(principal, type, id) ? error
                                                                             : reject(type, id, &fault->problem);
    case GS_PATTERNS_TYPE:
        error = gs_request_aggregate(request, &type, NULL, fault);
        return error != 0 || gs_principal_covers_prefix(principal, type, gs_query_text(request, "prefix"))
                   ? error
                   : reject(type, gs_text_slice("*"), &fault->problem);
    case GS_PATTERNS_NAMED:
    case GS_PATTERNS_FILTERED:
    case GS_PATTERNS_NONE:
    case GS_PATTERNS_PUBLIC:
        return 0;
    case GS_PATTERNS_UNRESTRICTED:
        break;
    }
    return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL,
                          "this operation requires a token without aggregate patterns");
}

/* An object names an aggregate or a type in its members, and a string in an array is a type. Any other value cannot be
 * attributed, so no restricted token covers it. */
static bool covers(const struct gs_principal *principal, const struct gs_json_walk *value) {
    struct gs_slice type = gs_json_string(value->is_map ? (struct gs_slice){0} : value->open);
    struct gs_slice id = {0};
    if (value->open.bytes[0] == '{') {
        type = gs_json_string(gs_json_member(value->open, "aggregateType"));
        id = gs_json_string(gs_json_member(value->open, "aggregateId"));
    }
    if (type.length == 0) {
        return false;
    }
    return id.bytes != NULL ? gs_principal_covers(principal, type, id) : gs_principal_covers_part(principal, type);
}

/* Copies an object or array. `path` is the rest of a filter, without its first slash. */
static void write_filtered(const struct gs_principal *principal, struct gs_slice json, struct gs_slice path,
                           struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(json);
    struct gs_slice step = {0};
    (void)gs_slice_next(&path, '/', &step);
    gs_buffer_byte(out, walk.is_map ? '{' : '[');
    while (gs_json_walk_next(&walk)) {
        bool on_path = gs_slice_is(step, "*") || gs_slice_compare(step, gs_json_string(walk.name)) == 0;
        if (on_path && path.bytes == NULL && !covers(principal, &walk)) {
            continue;
        }
        gs_json_walk_write_name(&walk, out);
        struct gs_slice value = gs_json_walk_value(&walk);
        if (on_path && path.bytes != NULL && (value.bytes[0] == '{' || value.bytes[0] == '[')) {
            write_filtered(principal, value, path, out);
        } else {
            gs_buffer_append(out, value.bytes, value.length);
        }
    }
    gs_buffer_byte(out, walk.is_map ? '}' : ']');
}

void gs_patterns_filter(const struct gs_request *request, struct gs_buffer *json) {
    GS_ASSERT(request->route != NULL);
    const char *const *filter = request->route->filters;
    if (filter == NULL || !request->principal->limited || json->length == 0 || json->bytes[0] != '{') {
        return;
    }
    for (; *filter != NULL; filter++) {
        struct gs_buffer copy = {0};
        write_filtered(request->principal, gs_slice_make(json->bytes, json->length), gs_text_slice(*filter + 1), &copy);
        gs_buffer_close(json);
        *json = copy;
    }
}
