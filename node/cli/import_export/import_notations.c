#include "node/cli/import_export/import_notations.h"

#include "node/cli/show.h"

#include <globalstate/json_document.h>
#include <globalstate/json_response.h>

#include <string.h>

struct typing {
    const struct gs_import_fields *fields;
    struct gs_arena arena;
    struct gs_op *ops; /* the row's own; one without a value is left out */
    uint32_t count, created;
};

/* Returns the value that `op` sets at `path`, or an empty slice. */
static struct gs_slice value_at(const struct gs_op *op, const struct gs_path *path) {
    struct gs_slice value = op->path.depth <= path->depth ? op->value : (struct gs_slice){};
    for (uint32_t i = 0; value.length > 0 && i < path->depth; i++) {
        value = i >= op->path.depth                                        ? gs_items_find(value, path->names[i])
                : gs_slice_compare(op->path.names[i], path->names[i]) == 0 ? value
                                                                           : (struct gs_slice){};
    }
    return value;
}

static struct gs_slice with_zero(struct gs_slice value, const struct gs_path *path, uint32_t depth,
                                 struct gs_arena *arena) {
    if (depth == path->depth) {
        return gs_slice_make("\x00", 1); /* the encoding of 0 */
    }
    struct gs_buffer map = {};
    gs_buffer_append(&map, value.bytes, value.length);
    gs_items_set(&map, path->names[depth], with_zero(gs_items_find(value, path->names[depth]), path, depth + 1, arena));
    value = gs_slice_make(gs_arena_copy(arena, map.bytes, map.length), map.length);
    gs_buffer_close(&map);
    return value;
}

/* Some types are not set with the value that a read returns. */
static int adapt(struct typing *typing, struct gs_op *op, const struct gs_path *path, int type,
                 struct gs_problem *problem) {
    struct gs_items values = gs_items_of(op->value);
    if (type == GS_TYPE_HYPERLOGLOG) {
        op->value = with_zero(op->value, path, op->path.depth, &typing->arena);
    } else if (op->path.depth == path->depth && type == GS_TYPE_MVREGISTER && values.left > 1) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "an mvregister can be written with only one value; remove the other values");
    } else if (op->path.depth == path->depth &&
               (type == GS_TYPE_MVREGISTER || gs_value_kind(op->value) == GS_KIND_NIL)) {
        op->value = gs_items_next(&values) ? values.value : (struct gs_slice){};
    }
    return 0;
}

/* Creates a field, unless the schema declares it or the row does not set it. */
static int create(struct typing *typing, struct gs_slice group, struct gs_slice source, struct gs_buffer *out,
                  struct gs_problem *problem) {
    struct gs_buffer pointer = {};
    struct gs_path path = {};
    const int type = gs_type_named(gs_map_text(group, "type"));
    gs_import_fields_map_path(typing->fields, source, &pointer);
    int error = gs_path_parse(gs_contents_of(&pointer), &typing->arena, &path) != 0 || path.depth == 0 || type <= 0
                    ? GS_EFORMAT
                    : 0;
    uint32_t i = error == 0 && gs_schema_find(typing->fields->schema, &path) == nullptr ? 0 : typing->count;
    while (i < typing->count && value_at(&typing->ops[i], &path).length == 0) {
        i++;
    }
    if (i < typing->count) {
        gs_json_object(out, nullptr);
        gs_json_text(out, "op", "create");
        gs_json_slice(out, "path", gs_contents_of(&pointer));
        gs_json_text(out, "type", gs_type_name(type));
        if (gs_map_get(group, "bound").length > 0) {
            gs_json_value(out, "bound", gs_map_get(group, "bound"));
        }
        gs_json_end_object(out);
        error = typing->count + ++typing->created < GS_OPS_PER_EVENT_MAX
                    ? adapt(typing, &typing->ops[i], &path, type, problem)
                    : gs_problem_set(problem, GS_ETOOBIG, "",
                                     "too many undeclared fields have a type, such as %.*s; declare them in the "
                                     "schema, with * for the keys of a map",
                                     (int)pointer.length, (const char *)pointer.bytes);
    }
    gs_buffer_close(&pointer);
    return error;
}

static int write_types(const struct gs_import_fields *fields, struct gs_slice cell, struct gs_buffer *ops,
                       struct gs_problem *problem) {
    struct typing typing = {.fields = fields};
    struct gs_buffer text = {};
    struct gs_buffer sets = {};
    struct gs_buffer groups = {};
    gs_buffer_byte(&text, '[');
    gs_buffer_append(&text, ops->bytes, ops->length);
    gs_buffer_byte(&text, ']');
    ops->length = 0;
    int error =
        gs_json_parse_response(cell, &groups, nullptr) != 0 || gs_value_kind(gs_contents_of(&groups)) != GS_KIND_ARRAY
            ? GS_EFORMAT
            : gs_json_parse_response(gs_contents_of(&text), &sets, problem);
    error = error != 0 ? error
                       : gs_ops_parse(gs_contents_of(&sets), "", &typing.arena, &typing.ops, &typing.count, problem);
    for (struct gs_items group = gs_items_of(gs_contents_of(&groups)); error == 0 && gs_items_next(&group);) {
        for (struct gs_items each = gs_show_items(group.value, "paths"); error == 0 && gs_items_next(&each);) {
            error = create(&typing, group.value, gs_item_text(each.value), ops, problem);
        }
    }
    for (uint32_t i = 0; error == 0 && i < typing.count; i++) {
        if (typing.ops[i].kind != GS_OP_SET || typing.ops[i].value.length > 0) {
            gs_json_name(ops, nullptr);
            gs_op_write_json(&typing.ops[i], ops);
        }
    }
    gs_arena_close(&typing.arena);
    gs_buffer_close(&text);
    gs_buffer_close(&sets);
    gs_buffer_close(&groups);
    return error == GS_EFORMAT
               ? gs_problem_set(problem, error, "", GS_IMPORT_TYPES " is damaged; export the file again")
               : error;
}

/* Returns the text of the row's cell in a notation's column, or an empty slice. */
static struct gs_slice find(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                            const char *pointer) {
    for (uint32_t i = 0; i < row->count && i < fields->count; i++) {
        if (fields->fields[i].is_notation && row->cells[i].kind != GS_SHEET_EMPTY &&
            strcmp((const char *)fields->fields[i].pointer.bytes, pointer) == 0) {
            return row->cells[i].text;
        }
    }
    return (struct gs_slice){};
}

int gs_import_notations_write(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                              struct gs_buffer *ops, struct gs_problem *problem) {
    const struct gs_slice types = find(fields, row, "/" GS_IMPORT_TYPES);
    const struct gs_slice expiry = find(fields, row, "/" GS_IMPORT_EXPIRY);
    const int error = types.length > 0 ? write_types(fields, types, ops, problem) : 0;
    if (expiry.length > 0) {
        const size_t marks = expiry.bytes[0] == '\'';
        gs_json_object(ops, nullptr);
        gs_json_text(ops, "op", "expire");
        gs_json_slice(ops, "at", gs_slice_make(expiry.bytes + marks, expiry.length - marks));
        gs_json_end_object(ops);
    }
    return error;
}
