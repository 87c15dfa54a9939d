#include "node/service/request/body_names.h"

#include <globalstate/json.h>

/* The nesting that the handlers allow. If it were greater than theirs, they would parse the body again. */
enum { EVENTS_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, READ_DEPTH_MAX = 4 };

struct walk {
    gs_body_name_fn visit;
    void *context;
};

typedef void (*element_fn)(const struct walk *walk, struct gs_slice value);

static void visit_name(const struct walk *walk, struct gs_slice type, struct gs_slice id) {
    if (gs_id_valid(type) && gs_id_valid(id)) {
        walk->visit(walk->context, type, id);
    }
}

static void visit_elements(const struct walk *walk, struct gs_slice array, element_fn visit) {
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        visit(walk, gs_skip_value(&reader));
    }
}

static void visit_change(const struct walk *walk, struct gs_slice value) {
    struct gs_slice id = gs_map_text(value, "aggregateId");
    if (id.length == 0) {
        const struct gs_slice prefix = gs_map_text(value, "prefix");
        id = prefix.length > 0 && gs_shard_tag(prefix).length < prefix.length ? prefix : id;
    }
    visit_name(walk, gs_map_text(value, "aggregateType"), id);
}

static void visit_event(const struct walk *walk, struct gs_slice value) {
    const struct gs_slice changes = gs_map_get(value, "changes");
    if (changes.bytes != NULL) {
        visit_elements(walk, changes, visit_change);
    } else {
        visit_change(walk, value);
    }
}

static void visit_batch(const struct walk *walk, struct gs_slice value) {
    const struct gs_slice events = gs_map_get(value, "events");
    if (events.bytes != NULL) {
        visit_elements(walk, events, visit_event);
    } else {
        visit_event(walk, value);
    }
}

static void visit_key(const struct walk *walk, struct gs_slice value) {
    const struct gs_slice type = gs_map_text(value, "type");
    const struct gs_slice id = gs_map_text(value, "id");
    visit_name(walk, type.length > 0 ? type : gs_map_text(value, "aggregateType"),
               id.length > 0 ? id : gs_map_text(value, "aggregateId"));
}

void gs_body_names_visit(struct gs_request *request, enum gs_body_kind kind, gs_body_name_fn visit, void *context) {
    const struct walk walk = {.visit = visit, .context = context};
    const int depth_max = kind == GS_BODY_EVENTS ? EVENTS_DEPTH_MAX : READ_DEPTH_MAX;
    struct gs_fault fault = {0};
    int error = gs_request_parse_body(request, depth_max, &request->arena, &request->parsed.value, &fault);
    request->parsed.depth_max = depth_max;
    if (error != 0) {
        return;
    }
    if (kind == GS_BODY_EVENTS) {
        visit_batch(&walk, request->parsed.value);
    } else {
        visit_elements(&walk, gs_map_get(request->parsed.value, "aggregates"), visit_key);
    }
}
