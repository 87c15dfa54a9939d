#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/packed/members.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

struct diffing {
    struct gs_op_list list;
    struct gs_op_list surplus; /* goes last, so that no map vanishes before its new members are there */
    struct gs_problem *problem;
    struct gs_buffer json; /* scratch */
};

static int diff_map(struct diffing *diffing, const struct gs_dot_map *map, struct gs_slice object,
                    const struct gs_path *path);

/* One name that both sides have. */
static int diff_field(struct diffing *diffing, const struct gs_field *field, struct gs_slice value,
                      const struct gs_path *path) {
    bool wants_map = gs_value_kind(value) == GS_KIND_MAP;
    if (field->type == GS_TYPE_MAP && wants_map) {
        return diff_map(diffing, field->store.map, value, path);
    }
    if (field->type == GS_TYPE_MAP) {
        return gs_op_list_push(&diffing->list, GS_OP_SET, path, value);
    }
    int error = gs_field_lead_to(field, path, value, &diffing->list);
    if (error == GS_ETYPE && diffing->list.reason[0]) {
        return gs_path_fail(path, error, diffing->list.reason, diffing->problem);
    }
    if (error == GS_ETYPE) {
        char message[64] = "a ";
        strncat(message, gs_type_name(field->type), 16);
        strncat(message, " cannot hold this value", 32);
        return gs_path_fail(path, error, message, diffing->problem);
    }
    return error == GS_EOVERFLOW ? gs_path_fail(path, error, gs_error_message(error), diffing->problem) : error;
}

/* One name, at most one side of which is absent. */
static int diff_name(struct diffing *diffing, const struct gs_field *field, struct gs_slice name,
                     const struct gs_slice *value, const struct gs_path *path) {
    struct gs_path below;
    if (!value) {
        /* Copied: the op that unsets the field must outlive it. */
        name.bytes = gs_arena_copy(diffing->list.arena, name.bytes, name.length);
        if (!name.bytes) {
            return GS_ENOMEM;
        }
    }
    int error = gs_path_append(path, name, diffing->list.arena, &below);
    if (error == 0 && (error = gs_path_check(&below)) != 0) {
        return gs_path_fail(path, error, gs_path_error_message(error), diffing->problem);
    }
    if (error != 0) {
        return error;
    }
    if (!value) {
        return gs_op_list_push(&diffing->surplus, GS_OP_UNSET, &below, (struct gs_slice){0});
    }
    return field ? diff_field(diffing, field, *value, &below)
                 : gs_op_list_push(&diffing->list, GS_OP_SET, &below, *value);
}

/* The current member has the name `key`. A packed one stays packed if it shows the wanted value. */
static int diff_member(struct diffing *diffing, const struct gs_map_members *members, struct gs_slice key,
                       struct gs_slice value, const struct gs_path *path) {
    struct gs_buffer *json = &diffing->json;
    if (members->field) {
        return diff_name(diffing, members->field, key, &value, path);
    }
    json->length = 0;
    gs_json_write(value, json);
    if (json->failed == 0 && gs_slice_compare(gs_slice_make(json->bytes, json->length), members->json) == 0) {
        return 0;
    }
    return diff_name(diffing, gs_map_members_unpack(members), key, &value, path);
}

/* Both sides are sorted by name: one pass. */
static int diff_map(struct diffing *diffing, const struct gs_dot_map *map, struct gs_slice object,
                    const struct gs_path *path) {
    struct gs_reader reader = gs_value_open(object);
    uint32_t left = gs_read_map(&reader, UINT32_MAX);
    struct gs_map_members members = gs_map_members_begin(map, path->depth == 0);
    bool has_member = gs_map_members_next(&members);
    struct gs_slice key = {0};
    struct gs_slice value = {0};
    bool has_key = false;
    if (left == 0 && reader.error == 0 && gs_dot_map_count(map) > GS_OPS_PER_EVENT_MAX) {
        return gs_op_list_push(&diffing->list, GS_OP_SET, path, object); /* all at once */
    }
    /* Also where it has presence: the ops may be for a later state, in which somebody has unset it. */
    bool empties = left == 0 && (has_member || map->presence.count == 0) && reader.error == 0;
    int error = empties ? gs_op_list_push(&diffing->list, GS_OP_MAKE_MAP, path, (struct gs_slice){0}) : 0;
    while (error == 0 && (has_member || has_key || left > 0)) {
        if (!has_key && left > 0) {
            key = gs_read_str(&reader, SIZE_MAX);
            value = gs_read_nested(&reader);
            has_key = true;
            left--;
        }
        if (reader.error != 0) {
            return gs_path_fail(path, GS_EINVAL, "the document is not a canonical value", diffing->problem);
        }
        int order = !has_key ? -1 : !has_member ? 1 : gs_slice_compare(members.name, key);
        error = order < 0   ? diff_name(diffing, NULL, members.name, NULL, path)
                : order > 0 ? diff_name(diffing, NULL, key, &value, path)
                            : diff_member(diffing, &members, key, value, path);
        has_member = order <= 0 ? gs_map_members_next(&members) : has_member;
        has_key = order >= 0 ? false : has_key;
    }
    return error;
}

int gs_aggregate_diff(const struct gs_aggregate *aggregate, struct gs_slice document, struct gs_arena *arena,
                      struct gs_op **ret_ops, uint32_t *ret_count, struct gs_problem *problem) {
    struct diffing diffing = {.list = {.arena = arena}, .surplus = {.arena = arena}, .problem = problem};
    struct gs_path root = {0};
    if (gs_value_kind(document) != GS_KIND_MAP) {
        return gs_path_fail(&root, GS_ETYPE, "an aggregate can only be replaced by an object", diffing.problem);
    }
    if (gs_map_get(document, GS_EXPIRY_NAME).length > 0) {
        return gs_path_fail(&gs_expiry_path, GS_EPATH, gs_expiry_reserved, diffing.problem);
    }
    int error = gs_aggregate_exists(aggregate) ? diff_map(&diffing, &aggregate->root, document, &root)
                                               : gs_op_list_push(&diffing.list, GS_OP_SET, &root, document);
    gs_buffer_close(&diffing.json);
    for (uint32_t i = 0; i < diffing.surplus.count && error == 0; i++) {
        error = gs_op_list_append(&diffing.list, &diffing.surplus.ops[i]);
    }
    if (error == GS_ENOMEM) {
        gs_problem_set(problem, error, NULL, "%s", gs_error_message(error));
    }
    if (error == 0) {
        *ret_ops = diffing.list.ops;
        *ret_count = diffing.list.count;
    }
    return error;
}
