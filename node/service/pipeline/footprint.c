#include "node/service/pipeline/footprint.h"

#include "node/service/request/body_names.h"

#include <string.h>

static void add_name(struct gs_arena *arena, struct gs_slice type, struct gs_slice id, struct gs_footprint *footprint) {
    gs_arena_grow(arena, &footprint->names, footprint->count, &footprint->capacity, 1, sizeof *footprint->names);
    footprint->names[footprint->count++] = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
}

struct collection {
    struct gs_arena *arena;
    struct gs_footprint *footprint;
};

static void collect(void *context, struct gs_slice type, struct gs_slice id) {
    const struct collection *collection = context;
    add_name(collection->arena, type, id, collection->footprint);
}

static void visit_body(struct gs_request *request, struct gs_slice body, enum gs_body_kind kind,
                       struct gs_footprint *footprint) {
    struct collection collection = {.arena = &request->arena, .footprint = footprint};
    request->body = body;
    gs_body_names_visit(request, kind, collect, &collection);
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
        if (gs_id_valid(segments[1]) && gs_id_valid(segments[2])) {
            add_name(&request->arena, segments[1], segments[2], footprint);
        }
        return 0;
    }
    if (gs_slice_is(segments[0], "state") && count == 2) {
        if (is_post && gs_slice_is(segments[1], "read")) {
            visit_body(request, body, GS_BODY_READ, footprint);
        }
        return 0;
    }
    if (gs_slice_is(segments[0], "events") && count == 1 && is_post) {
        footprint->is_write = true;
        visit_body(request, body, GS_BODY_EVENTS, footprint);
        return 0;
    }
    if (gs_slice_is(segments[0], "actions") && count == 2 && is_post) {
        footprint->is_write = true; /* its aggregates are unknown until it runs, so no request waits for it */
        return 0;
    }
    bool is_queue = gs_slice_is(segments[0], "subscriptions") && count == 3;
    footprint->is_take = is_queue && gs_slice_is(segments[2], "take");
    return is_queue && (footprint->is_take || gs_slice_is(segments[2], "done")) ? 0 : GS_EROUTE;
}

int gs_footprint_find(struct gs_request *request, struct gs_slice body, struct gs_footprint *ret_footprint) {
    struct gs_footprint footprint = {0};
    struct gs_target target;
    int error = gs_target_parse(request->head.path, NULL, &request->arena, &target, &request->fault);
    if (error != 0) {
        return error;
    }
    error = visit_route(request, &target, body, &footprint);
    if (error != 0) {
        return gs_problem_set(&request->fault.problem, error, NULL,
                              "a WebSocket serves only /state/{type}, /state/{type}/{id}, its entries, POST /events, "
                              "POST /actions/{name}, and take and done of a subscription; use HTTP for other routes");
    }
    *ret_footprint = footprint;
    return 0;
}
