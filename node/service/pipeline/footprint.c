#include "node/service/pipeline/footprint.h"

#include <globalstate/json.h>

#include <string.h>

/* The nesting that the handlers allow. If it were greater than theirs, they would parse the body again. */
enum { EVENTS_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, READ_DEPTH_MAX = 4 };

typedef int (*visit_fn)(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint);

static int add_name(struct gs_arena *arena, struct gs_slice type, struct gs_slice id, struct gs_footprint *footprint) {
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        return 0;
    }
    int error =
        gs_arena_grow(arena, &footprint->names, footprint->count, &footprint->capacity, 1, sizeof *footprint->names);
    if (error == 0) {
        footprint->names[footprint->count++] = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    }
    return error;
}

static int visit_elements(struct gs_arena *arena, struct gs_slice array, visit_fn visit,
                          struct gs_footprint *footprint) {
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, array.bytes, array.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && error == 0; left--) {
        error = visit(arena, gs_skip_value(&reader), footprint);
    }
    return error;
}

static int visit_change(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint) {
    return add_name(arena, gs_map_text(value, "aggregateType"), gs_map_text(value, "aggregateId"), footprint);
}

static int visit_event(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint) {
    const struct gs_slice changes = gs_map_get(value, "changes");
    return changes.bytes != NULL ? visit_elements(arena, changes, visit_change, footprint)
                                 : visit_change(arena, value, footprint);
}

static int visit_batch(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint) {
    const struct gs_slice events = gs_map_get(value, "events");
    return events.bytes != NULL ? visit_elements(arena, events, visit_event, footprint)
                                : visit_event(arena, value, footprint);
}

static int visit_key(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint) {
    const struct gs_slice type = gs_map_text(value, "type");
    const struct gs_slice id = gs_map_text(value, "id");
    return add_name(arena, type.length > 0 ? type : gs_map_text(value, "aggregateType"),
                    id.length > 0 ? id : gs_map_text(value, "aggregateId"), footprint);
}

static int visit_keys(struct gs_arena *arena, struct gs_slice value, struct gs_footprint *footprint) {
    return visit_elements(arena, gs_map_get(value, "aggregates"), visit_key, footprint);
}

/* The handler reuses the parsed body. It reports the errors of an invalid one, after the access checks. */
static int visit_body(struct gs_request *request, struct gs_slice body, int depth_max, visit_fn visit,
                      struct gs_footprint *footprint) {
    struct gs_fault fault = {0};
    request->body = body;
    int error = gs_request_parse_body(request, depth_max, &request->arena, &request->parsed.value, &fault);
    request->parsed.depth_max = depth_max;
    if (error != 0) {
        return error == GS_ENOMEM ? error : 0;
    }
    return visit(&request->arena, request->parsed.value, footprint);
}

/* The service chooses among several tags of If-Match by reading the aggregate. */
static bool has_tag_list(const struct gs_request *request) {
    const char *match = gs_request_find_header(request, "If-Match");
    return match != NULL && strchr(match, ',') != NULL;
}

static int visit_route(struct gs_request *request, const struct gs_target *target, struct gs_slice body,
                       struct gs_footprint *footprint) {
    const struct gs_slice *segments = target->segments;
    const uint32_t count = target->segment_count;
    const bool is_post = request->method == GS_METHOD_POST;
    if (gs_slice_is(segments[0], "state") && (count == 3 || (count == 4 && gs_slice_is(segments[3], "entries")))) {
        footprint->is_write = (request->method & (GS_METHOD_PUT | GS_METHOD_PATCH | GS_METHOD_DELETE)) != 0;
        footprint->reads_first = footprint->is_write && has_tag_list(request);
        return add_name(&request->arena, segments[1], segments[2], footprint);
    }
    if (gs_slice_is(segments[0], "state") && count == 2) {
        bool reads_several = is_post && gs_slice_is(segments[1], "read");
        return reads_several ? visit_body(request, body, READ_DEPTH_MAX, visit_keys, footprint) : 0;
    }
    if (gs_slice_is(segments[0], "events") && count == 1 && is_post) {
        footprint->is_write = true;
        return visit_body(request, body, EVENTS_DEPTH_MAX, visit_batch, footprint);
    }
    bool is_queue = gs_slice_is(segments[0], "subscriptions") && count == 3;
    return is_queue && (gs_slice_is(segments[2], "take") || gs_slice_is(segments[2], "done")) ? 0 : GS_EROUTE;
}

int gs_footprint_find(struct gs_request *request, struct gs_slice body, struct gs_footprint *ret_footprint) {
    struct gs_footprint footprint = {0};
    struct gs_target target;
    int error = gs_target_parse(request->head.path, NULL, &request->arena, &target, &request->fault);
    if (error != 0) {
        return error;
    }
    error = visit_route(request, &target, body, &footprint);
    if (error == GS_EROUTE) {
        return gs_problem_set(&request->fault.problem, error, NULL,
                              "a WebSocket serves only /state/{type}, /state/{type}/{id}, its entries, POST /events, "
                              "and take and done of a subscription; use HTTP for other routes");
    }
    if (error != 0) {
        return gs_fault_set(&request->fault, error);
    }
    *ret_footprint = footprint;
    return 0;
}
