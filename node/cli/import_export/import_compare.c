#include "node/cli/import_export/import_compare.h"

#include "node/base/items.h"

#include <globalstate/aggregate.h>
#include <globalstate/fields.h>
#include <globalstate/json_response.h>

#include <string.h>

struct comparison {
    const struct gs_schema *schema;
    struct gs_import_difference *difference;
    struct gs_arena arena;
    struct gs_slice names[GS_PATH_DEPTH_MAX]; /* the path of the field that is being compared */
};

void gs_import_difference_note(struct gs_import_difference *difference, struct gs_slice field, struct gs_slice file,
                               struct gs_slice cluster) {
    if (difference->field.length > 0) {
        return;
    }
    gs_buffer_append(&difference->field, field.bytes, field.length);
    if (file.length > 0) {
        gs_json_write(file, &difference->file);
    }
    if (cluster.length > 0) {
        gs_json_write(cluster, &difference->cluster);
    }
}

static void add(struct gs_import_difference *difference, const struct gs_op *op, struct gs_slice actual) {
    struct gs_buffer path = {};
    gs_path_write(&op->path, &path);
    gs_buffer_text(&path, path.length > 0 ? "" : op->kind == GS_OP_EXPIRE ? "expiresAt" : "the state");
    gs_import_difference_note(difference, gs_contents_of(&path), op->value, actual);
    gs_op_write_json(op, &difference->ops);
    gs_buffer_byte(&difference->ops, ',');
    gs_buffer_close(&path);
}

static bool is_kind(struct gs_slice value, enum gs_kind kind) {
    return value.length > 0 && gs_value_kind(value) == kind;
}

static bool has_members(struct gs_slice value) {
    return is_kind(value, GS_KIND_MAP) && gs_items_of(value).left > 0;
}

/* True if an aggregate has this value although its row had none: it is missing, null, or the schema's initial one. */
static bool is_unwritten(struct comparison *comparison, uint32_t depth, struct gs_slice value) {
    if (value.length == 0 || is_kind(value, GS_KIND_NIL)) {
        return true;
    }
    if (!has_members(value) || depth == GS_PATH_DEPTH_MAX) {
        const struct gs_schema_field *field =
            gs_schema_find(comparison->schema, &(struct gs_path){.depth = depth, .names = comparison->names});
        return field != nullptr && gs_schema_gives(field) && gs_item_integer(value) == field->initial;
    }
    bool is = true;
    for (struct gs_items each = gs_items_of(value); is && gs_items_next(&each);) {
        comparison->names[depth] = each.name;
        is = !is_kind(each.value, GS_KIND_NIL) && is_unwritten(comparison, depth + 1, each.value);
    }
    return is;
}

/* True if a new field of the declared type would show the value as `actual`. A set sorts it, for example. */
static bool is_shown_as(struct comparison *comparison, const struct gs_op *op, struct gs_slice actual) {
    if (comparison->schema == nullptr || actual.length == 0 || op->path.depth == 0) {
        return false;
    }
    const struct gs_stamp stamp = {.origin = {{1}}, .seq = 1, .clock = 1, .schema = comparison->schema};
    struct gs_aggregate *aggregate = gs_aggregate_new(nullptr);
    struct gs_problem ignored = {};
    struct gs_buffer shown = {};
    struct gs_delta delta;
    gs_schema_store_ops(comparison->schema, aggregate, &comparison->arena, &op, 1);
    if (gs_aggregate_prepare(aggregate, op, 1, &stamp, "", &comparison->arena, &delta, &ignored) == 0) {
        gs_aggregate_apply(aggregate, &delta);
        (void)gs_aggregate_field(aggregate, &op->path, &shown);
    }
    const bool is = gs_slice_compare(gs_contents_of(&shown), actual) == 0;
    gs_buffer_close(&shown);
    gs_aggregate_free(aggregate);
    return is;
}

/* An empty value stands for a field that does not exist. The members of both maps are sorted by name. */
static void compare(struct comparison *comparison, uint32_t depth, struct gs_slice wanted, struct gs_slice actual,
                    bool is_member) {
    struct gs_op op = {.kind = wanted.length > 0 ? GS_OP_SET : GS_OP_UNSET,
                       .path = {.depth = depth, .names = comparison->names},
                       .value = wanted};
    if (gs_slice_compare(wanted, actual) == 0 || (is_kind(wanted, GS_KIND_NIL) && actual.length == 0)) {
        return;
    }
    if (!has_members(wanted) || !is_kind(actual, GS_KIND_MAP) || depth == GS_PATH_DEPTH_MAX) {
        const struct gs_schema_field *field = gs_schema_find(comparison->schema, &op.path);
        struct gs_items values = gs_items_of(wanted);
        if (field != nullptr && field->type == GS_TYPE_HYPERLOGLOG && wanted.length > 0 && actual.length > 0) {
            return; /* no file has its contents */
        }
        if (field != nullptr && field->type == GS_TYPE_MVREGISTER && is_member && values.left == 1 &&
            gs_items_next(&values)) {
            op.value = values.value; /* only an object has it as an array */
        }
        const bool is_dropped_key = is_member && is_kind(actual, GS_KIND_NIL); /* of a map that the cell replaces */
        if (wanted.length > 0 ? !is_shown_as(comparison, &op, actual)
                              : is_dropped_key || !is_unwritten(comparison, depth, actual)) {
            add(comparison->difference, &op, actual);
        }
        return;
    }
    struct gs_items left = gs_items_of(wanted);
    struct gs_items right = gs_items_of(actual);
    bool has_left = gs_items_next(&left);
    bool has_right = gs_items_next(&right);
    while (has_left || has_right) {
        const int order = !has_right ? -1 : !has_left ? 1 : gs_slice_compare(left.name, right.name);
        comparison->names[depth] = order <= 0 ? left.name : right.name;
        compare(comparison, depth + 1, order <= 0 ? left.value : (struct gs_slice){},
                order >= 0 ? right.value : (struct gs_slice){}, true);
        has_left = order <= 0 ? gs_items_next(&left) : has_left;
        has_right = order >= 0 ? gs_items_next(&right) : has_right;
    }
}

static uint64_t read_time(struct gs_slice map, const char *member) {
    uint64_t ms = 0;
    return gs_time_parse(gs_map_text(map, member), &ms) == 0 ? ms : 0;
}

static void compare_op(struct comparison *comparison, const struct gs_op *op, struct gs_slice item) {
    struct gs_import_difference *difference = comparison->difference;
    struct gs_slice actual = gs_map_get(item, "state");
    for (uint32_t i = 0; i < op->path.depth; i++) {
        comparison->names[i] = op->path.names[i];
        actual = is_kind(actual, GS_KIND_MAP) ? gs_items_find(actual, op->path.names[i]) : (struct gs_slice){};
    }
    const size_t begin = difference->ops.length;
    if (op->kind == GS_OP_SET || op->kind == GS_OP_UNSET) {
        compare(comparison, op->path.depth, op->value, actual, false);
    } else if (op->kind == GS_OP_EXPIRE ? read_time(op->value, "at") != read_time(item, "expiresAt")
                                        : actual.length == 0) {
        add(difference, op, op->kind == GS_OP_EXPIRE ? gs_map_get(item, "expiresAt") : actual);
    }
    if (has_members(op->value) && difference->ops.length - begin > op->value.length + 4096) {
        difference->ops.length = begin; /* one operation for each member could exceed the size limit of a request */
        add(difference, op, actual);
    }
}

/* Returns a schema that also declares the fields that the operations create. */
static struct gs_schema with_created(const struct gs_schema *schema, const struct gs_op *ops, uint32_t count,
                                     struct gs_arena *arena) {
    struct gs_schema extended = schema != nullptr ? *schema : (struct gs_schema){};
    struct gs_schema_field *fields = gs_arena_alloc(arena, (extended.count + count) * sizeof *fields);
    for (uint32_t i = 0; i < extended.count; i++) {
        fields[i] = extended.fields[i];
    }
    for (uint32_t i = 0; i < count && ops[i].kind == GS_OP_CREATE; i++) {
        fields[extended.count++] = (struct gs_schema_field){.path = ops[i].path, .type = ops[i].type};
    }
    extended.fields = fields;
    return extended;
}

int gs_import_compare(const struct gs_schema *schema, struct gs_slice ops, struct gs_slice item,
                      struct gs_import_difference *difference, struct gs_problem *problem) {
    struct comparison comparison = {.schema = schema, .difference = difference};
    struct gs_buffer value = {};
    struct gs_op *parsed = nullptr;
    uint32_t count = 0;
    int error = gs_json_parse_response(ops, &value, problem);
    error = error != 0 ? error : gs_ops_parse(gs_contents_of(&value), "", &comparison.arena, &parsed, &count, problem);
    struct gs_schema extended;
    if (error == 0 && count > 0 && parsed->kind == GS_OP_CREATE) {
        extended = with_created(schema, parsed, count, &comparison.arena);
        comparison.schema = &extended;
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        compare_op(&comparison, &parsed[i], item);
    }
    gs_arena_close(&comparison.arena);
    gs_buffer_close(&value);
    return error;
}

void gs_import_difference_close(struct gs_import_difference *difference) {
    gs_buffer_close(&difference->ops);
    gs_buffer_close(&difference->field);
    gs_buffer_close(&difference->file);
    gs_buffer_close(&difference->cluster);
}
