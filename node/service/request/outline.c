#include "node/service/request/outline.h"

#include "node/runtime/gateway/renames.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/json_document.h>

#include <stdio.h>

struct outline {
    uint64_t most;
    struct gs_buffer out;
    struct gs_buffer pointer; /* the current value's JSON Pointer, escaped but without quotes */
    struct gs_buffer sizes;   /* the "sizes" object of the current document */
};

bool gs_outline_is_wanted(const struct gs_request *request) {
    return gs_query_text(request, "outline").bytes != NULL;
}

static void step_down(const struct gs_json_walk *walk, uint64_t index, struct gs_buffer *pointer) {
    if (walk->is_map) {
        const struct gs_slice name = gs_json_string(walk->name);
        gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, pointer);
    } else {
        gs_buffer_byte(pointer, '/');
        gs_buffer_number(pointer, index);
    }
}

/* Writes the current value. The depth limits of paths and values together bound the recursion. */
static void write_value(struct outline *outline, struct gs_json_walk *at) {
    uint8_t bracket = at->open.bytes[0];
    if (bracket != '{' && bracket != '[') {
        gs_json_raw(&outline->out, NULL, gs_json_walk_value(at));
        return;
    }
    struct gs_json_walk inside = gs_json_walk_into(at->open);
    size_t length = outline->pointer.length;
    uint64_t count = 0;
    gs_buffer_byte(&outline->out, bracket);
    for (; gs_json_walk_next(&inside); count++) {
        if (count < outline->most) {
            gs_json_walk_write_name(&inside, &outline->out);
            step_down(&inside, count, &outline->pointer);
            write_value(outline, &inside);
            outline->pointer.length = length;
        }
    }
    gs_json_walk_leave(at, &inside);
    gs_buffer_byte(&outline->out, inside.is_map ? '}' : ']');
    if (count > outline->most) {
        gs_json_open_text(&outline->sizes, NULL);
        gs_buffer_append(&outline->sizes, outline->pointer.bytes, length);
        gs_json_close_key(&outline->sizes);
        gs_json_uint(&outline->sizes, NULL, count);
    }
}

/* A state document, a list of them, or null; it may be open. */
static void write_document(struct outline *outline, struct gs_slice document) {
    struct gs_buffer *out = &outline->out;
    struct gs_json_walk walk = gs_json_walk_into(document);
    gs_buffer_text(out, walk.is_map ? "{" : "null");
    while (gs_json_walk_next(&walk)) {
        gs_json_walk_write_name(&walk, out);
        if (gs_slice_is(walk.name, "\"state\"")) {
            outline->sizes.length = 0;
            gs_json_object(&outline->sizes, NULL);
            write_value(outline, &walk);
            gs_json_end_object(&outline->sizes);
            gs_json_raw(out, "sizes", gs_slice_make(outline->sizes.bytes, outline->sizes.length));
        } else if (gs_slice_is(walk.name, "\"expired\"")) {
            write_document(outline, walk.open);
        } else if (gs_slice_is(walk.name, "\"items\"")) {
            struct gs_json_walk item = gs_json_walk_into(walk.open);
            gs_buffer_byte(out, '[');
            while (gs_json_walk_next(&item)) {
                gs_json_walk_write_name(&item, out);
                write_document(outline, item.open);
            }
            gs_json_walk_leave(&walk, &item);
            gs_buffer_byte(out, ']');
        } else {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_buffer_text(out, walk.is_map ? "}" : "");
}

void gs_outline_cut(const struct gs_request *request, struct gs_response *response) {
    struct outline outline = {.most = gs_query_uint(request, "outline")};
    struct gs_slice whole = gs_response_body(response);
    if (whole.length == 0 || response->status != 200) {
        return;
    }
    write_document(&outline, whole);
    gs_buffer_close(&outline.pointer);
    gs_buffer_close(&outline.sizes);
    gs_buffer_close(&response->body);
    response->body = outline.out;
}

struct typing {
    const struct gs_aggregate *aggregate;
    const struct gs_schema *renames;
    uint64_t most;
    uint64_t counts[GS_PATH_DEPTH_MAX + 1]; /* fields so far, in each map on the way */
    struct gs_buffer pointer;
    struct gs_buffer *out;
};

static int write_type(void *context, const struct gs_path *path, int type) {
    struct typing *typing = context;
    bool shown = ++typing->counts[path->depth - 1] <= typing->most;
    typing->counts[path->depth] = shown ? 0 : typing->most; /* the children of an omitted field are omitted too */
    struct gs_spellings spellings = {.schema = typing->renames, .of = path};
    while (shown && gs_spellings_next(&spellings)) {
        struct gs_slice name = spellings.path.names[0];
        const struct gs_rename *rename = gs_schema_rename(typing->renames, name);
        if (rename != NULL &&
            gs_slice_compare(gs_rename_resolve(rename, typing->aggregate, name), path->names[0]) != 0) {
            continue; /* the aggregate has a second field under that name */
        }
        typing->pointer.length = 0;
        gs_path_write(&spellings.path, &typing->pointer);
        gs_json_key(typing->out, gs_slice_make(typing->pointer.bytes, typing->pointer.length));
        gs_json_text(typing->out, NULL, gs_type_name(type));
    }
    return 0;
}

void gs_outline_write_types(const struct gs_aggregate *aggregate, const struct gs_schema *renames, uint64_t most,
                            struct gs_buffer *out) {
    struct typing typing = {.aggregate = aggregate, .renames = renames, .most = most, .out = out};
    const struct gs_path root = {0};
    gs_json_object(out, "types");
    if (gs_aggregate_is_visible(aggregate)) {
        gs_aggregate_visit_fields(aggregate, &root, write_type, &typing);
    }
    gs_json_end_object(out);
    gs_buffer_close(&typing.pointer);
}
