#include "node/service/request/fields.h"

#include "node/runtime/gateway/renames.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

/* The text as a JSON string, in the arena. */
static struct gs_slice quote(struct gs_slice text, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    gs_json_write_string(text.bytes, text.length, &out);
    return gs_text_move(arena, &out);
}

int gs_field_parse(struct gs_slice text, struct gs_arena *arena, struct gs_shown_field *ret_field) {
    struct gs_path path;
    struct gs_buffer pointer = {0};
    int error = gs_path_parse(text, arena, &path);
    if (error != 0) {
        return error;
    }
    gs_path_write(&path, &pointer);
    ret_field->pointer = quote(gs_slice_make(pointer.bytes, pointer.length), arena);
    gs_buffer_close(&pointer);
    ret_field->depth = path.depth;
    for (uint32_t i = 0; i < path.depth; i++) {
        ret_field->names[i] = quote(path.names[i], arena);
    }
    return 0;
}

static int read_field(struct gs_slice text, struct gs_arena *arena, struct gs_shown_field *ret_field,
                      struct gs_fault *fault) {
    int error = gs_field_parse(text, arena, ret_field);
    return error == 0 && ret_field->depth > 0
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "fields",
                                "must be a comma-separated list of JSON Pointers, like /name,/bag/iron");
}

int gs_fields_read(struct gs_request *request, struct gs_fields *ret_fields, struct gs_fault *fault) {
    struct gs_slice rest = gs_query_text(request, "fields");
    struct gs_slice text;
    uint32_t capacity = 0;
    uint32_t path_capacity = 0;
    int error = 0;
    if (rest.bytes != NULL && rest.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "fields", "is empty");
    }
    while (error == 0 && gs_slice_next(&rest, ',', &text)) {
        if (ret_fields->count == GS_FIELDS_MAX) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "fields", "names more than %d fields", GS_FIELDS_MAX);
        }
        gs_arena_grow(&request->arena, &ret_fields->items, ret_fields->count, &capacity, 4, sizeof *ret_fields->items);
        gs_arena_grow(&request->arena, &ret_fields->paths, ret_fields->count, &path_capacity, 4,
                      sizeof *ret_fields->paths);
        error = read_field(text, &request->arena, &ret_fields->items[ret_fields->count], fault);
        if (error == 0) { /* read_field has parsed the same text */
            (void)gs_path_parse(text, &request->arena, &ret_fields->paths[ret_fields->count]);
        }
        ret_fields->count += error == 0 ? 1 : 0;
    }
    return error;
}

/* Writes the selected members of an object at `depth`, whose path is `at`. Returns true if it wrote any. */
static bool write_object(const struct gs_fields *fields, struct gs_json_walk *inside, struct gs_slice *at,
                         uint32_t depth, struct gs_buffer *out);

static bool begins_with(const struct gs_shown_field *field, const struct gs_slice *at, uint32_t depth) {
    bool same = field->depth >= depth;
    for (uint32_t i = depth; same && i > 0; i--) { /* the last name is the one that differs most often */
        same = gs_slice_compare(field->names[i - 1], at[i - 1]) == 0;
    }
    return same;
}

static bool write_member(const struct gs_fields *fields, struct gs_json_walk *member, struct gs_slice *at,
                         uint32_t depth, struct gs_buffer *out) {
    bool whole = false;
    bool part = false;
    at[depth] = member->name;
    for (uint32_t i = 0; i < fields->count && !whole; i++) {
        bool wanted = begins_with(&fields->items[i], at, depth + 1);
        whole = wanted && fields->items[i].depth == depth + 1;
        part = part || wanted;
    }
    size_t before = out->length;
    if (!whole && (!part || member->open.bytes[0] != '{')) {
        return false;
    }
    gs_json_walk_write_name(member, out);
    if (whole) {
        gs_json_raw(out, NULL, gs_json_walk_value(member));
        return true;
    }
    struct gs_json_walk inside = gs_json_walk_into(member->open);
    bool any = write_object(fields, &inside, at, depth + 1, out);
    gs_json_walk_leave(member, &inside);
    out->length = any ? out->length : before;
    return any;
}

static bool write_object(const struct gs_fields *fields, struct gs_json_walk *inside, struct gs_slice *at,
                         uint32_t depth, struct gs_buffer *out) {
    bool any = false;
    gs_buffer_byte(out, '{');
    while (gs_json_walk_next(inside)) {
        any = write_member(fields, inside, at, depth, out) || any;
    }
    gs_buffer_byte(out, '}');
    return any;
}

static void write_state(const struct gs_fields *fields, struct gs_json_walk *inside, struct gs_buffer *out) {
    struct gs_slice at[GS_PATH_DEPTH_MAX];
    (void)write_object(fields, inside, at, 0, out);
}

void gs_fields_write_state(const struct gs_fields *fields, struct gs_slice state, struct gs_buffer *out) {
    struct gs_json_walk inside = gs_json_walk_into(state);
    write_state(fields, &inside, out);
}

/* Whether one of two pointers, as JSON strings, is the other, or above it. */
static bool is_in_line(struct gs_slice a, struct gs_slice b) {
    struct gs_slice less = a.length < b.length ? a : b;
    struct gs_slice more = a.length < b.length ? b : a;
    return less.length >= 2 && memcmp(less.bytes, more.bytes, less.length - 1) == 0 &&
           (less.length == more.length || more.bytes[less.length - 1] == '/');
}

/* Conflicts and rights have the stored name of a renamed field, which may not be the name that was asked for. */
static bool concerns(const struct gs_fields *fields, const struct gs_schema *renames, struct gs_slice pointer) {
    struct gs_buffer quoted = {0};
    struct gs_buffer text = {0};
    bool any = false;
    for (uint32_t i = 0; i < fields->count && !any; i++) {
        struct gs_spellings spellings = {.schema = renames, .of = &fields->paths[i]};
        any = is_in_line(fields->items[i].pointer, pointer);
        while (!any && renames->rename_count > 0 && gs_spellings_next(&spellings)) {
            text.length = quoted.length = 0;
            gs_path_write(&spellings.path, &text);
            gs_json_write_string(text.bytes, text.length, &quoted);
            any = is_in_line(gs_slice_make(quoted.bytes, quoted.length), pointer);
        }
    }
    gs_buffer_close(&quoted);
    gs_buffer_close(&text);
    return any;
}

/* Conflicts (elements with a "path") and rights (members named after the field) of what is shown. */
static void write_concerned(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_slice type,
                            struct gs_slice json, struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(json);
    struct gs_arena arena = {0};
    struct gs_schema renames = {0};
    if (json.bytes[1] != ']') {
        gs_rename_table_find(gs_gateway_renames(gateway), type, &arena, &renames);
    }
    gs_buffer_byte(out, json.bytes[0]);
    while (gs_json_walk_next(&walk)) {
        if (concerns(fields, &renames, walk.is_map ? walk.name : gs_json_member(walk.open, "path"))) {
            gs_json_walk_write_name(&walk, out);
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_buffer_byte(out, walk.is_map ? '}' : ']');
    gs_arena_close(&arena);
}

/* `document` may be open; null: there is no such aggregate. */
void gs_fields_write_document(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_slice document,
                              struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(document);
    gs_buffer_text(out, walk.is_map ? "{" : "null");
    while (gs_json_walk_next(&walk)) {
        gs_json_walk_write_name(&walk, out);
        if (gs_slice_is(walk.name, "\"state\"")) {
            struct gs_json_walk inside = gs_json_walk_into(walk.open);
            write_state(fields, &inside, out);
            gs_json_walk_leave(&walk, &inside);
        } else if (gs_slice_is(walk.name, "\"expired\"")) {
            gs_fields_write_document(fields, gateway, walk.open, out);
        } else if (gs_slice_is(walk.name, "\"conflicts\"") || gs_slice_is(walk.name, "\"rights\"")) {
            write_concerned(fields, gateway, gs_json_string(gs_json_member(document, "aggregateType")), walk.open, out);
        } else {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
    gs_buffer_text(out, walk.is_map ? "}" : "");
}

static void write_list(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_slice list,
                       struct gs_buffer *out) {
    struct gs_json_walk walk = gs_json_walk_into(list);
    gs_buffer_byte(out, '{');
    while (gs_json_walk_next(&walk)) {
        gs_json_walk_write_name(&walk, out);
        if (!gs_slice_is(walk.name, "\"items\"")) {
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
            continue;
        }
        struct gs_json_walk item = gs_json_walk_into(walk.open);
        gs_buffer_byte(out, '[');
        while (gs_json_walk_next(&item)) {
            gs_json_name(out, NULL);
            gs_fields_write_document(fields, gateway, item.open, out);
        }
        gs_buffer_byte(out, ']');
    }
    gs_buffer_byte(out, '}');
}

void gs_fields_cut(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_response *response) {
    struct gs_buffer cut = {0};
    struct gs_slice whole = gs_response_body(response);
    if (response->shared != NULL || whole.length == 0 || (response->status != 200 && response->status != 201)) {
        return;
    }
    struct gs_json_walk walk = gs_json_walk_into(whole);
    if (gs_json_walk_next(&walk) && gs_slice_is(walk.name, "\"items\"")) { /* a list begins with "items" */
        write_list(fields, gateway, whole, &cut);
    } else {
        gs_fields_write_document(fields, gateway, whole, &cut);
    }
    gs_buffer_close(&response->body);
    response->body = cut;
}
