/* Prepares a named change (include/globalstate/once.h).
 *
 * The markers of the names are series of a plain counter in the root. Markers never make a counter visible and have ids
 * of their own, so a client's field of the same name is unaffected. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/types/release.h"

#include <globalstate/json.h>
#include <globalstate/once.h>

#include <stdio.h>
#include <string.h>

/* The first byte of the name under which an increment of a named change counts. UTF-8 has no such byte, so these names
 * differ from all that a client can give to an op. */
enum { DERIVED = 0xff, DERIVED_PREFIX_SIZE = 16 };

static const char markers_text[] = "gs.once";
static const struct gs_slice markers_name = {(const uint8_t *)markers_text, sizeof(markers_text) - 1};
const struct gs_path gs_change_names_path = {.depth = 1, .names = &markers_name};

static const struct gs_once *find_markers(const struct gs_dot_map *root) {
    return gs_names_find(root, markers_name, false).markers;
}

bool gs_aggregate_has_applied(const struct gs_aggregate *aggregate, struct gs_slice name) {
    const struct gs_once_name read = gs_once_name_read(name);
    return gs_change_name_is_used(find_markers(&aggregate->root), &read);
}

bool gs_change_is_marker(const struct gs_change *change) {
    return change->kind == GS_OP_INCREMENT_ONCE && gs_once_is_markers(change->once);
}

/* The ids of series are hashes already, so a multiplicative hash is sufficient. */
static uint64_t mix(uint64_t hash, uint64_t word) {
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ (hash >> 32);
}

uint64_t gs_change_claim(const struct gs_change *change) {
    if ((change->kind != GS_OP_INCREMENT_ONCE && change->kind != GS_OP_GRANT_ONCE) || !change->once) {
        return 0;
    }
    uint64_t hash = 0;
    for (uint32_t i = 0; i < change->once->count; i++) {
        const struct gs_line *line = &change->once->lines[i];
        uint64_t id[2];
        memcpy(id, line->id.bytes, sizeof(id));
        hash = mix(mix(hash, id[0]), id[1]);
        for (uint32_t j = 0; j < line->count; j++) {
            hash = mix(mix(mix(hash, line->steps[j].to.seq), line->steps[j].to.index), line->steps[j].turn);
        }
    }
    return hash | 1;
}

struct gs_slice gs_delta_name(const struct gs_delta *delta) {
    bool is_named = delta->count > 0 && gs_change_is_marker(&delta->changes[0]);
    return is_named ? delta->changes[0].member : (struct gs_slice){0};
}

int gs_preparing_use_name(struct gs_preparing *preparing) {
    const struct gs_once_name name = gs_once_name_read(preparing->stamp->once);
    struct gs_change marker = {
        .kind = GS_OP_INCREMENT_ONCE, .path = gs_change_names_path, .member = preparing->stamp->once};
    int error = gs_change_name_use(find_markers(preparing->root), &name, preparing->arena, &marker.once);
    return error != 0 ? error : gs_preparing_emit(preparing, &marker);
}

int gs_aggregate_make_name_op(const struct gs_aggregate *aggregate, struct gs_slice name, struct gs_arena *arena,
                              struct gs_op *ret_op) {
    static const uint8_t zero = 0;
    const struct gs_once_name read = gs_once_name_read(name);
    struct gs_op op = {.kind = GS_OP_INCREMENT_ONCE, .path = gs_change_names_path, .value = {&zero, 1}};
    const int error = gs_change_name_use(find_markers(&aggregate->root), &read, arena, &op.once);
    if (error == 0) {
        *ret_op = op;
    }
    return error;
}

/* The name of increment `index`: the number of earlier increments at its path, and then the name of the change, whose
 * trailing digits still make it part of a series. Empty when out of memory. */
static struct gs_slice derive_name(const struct gs_preparing *preparing, const struct gs_op *ops, uint32_t index) {
    const struct gs_slice name = preparing->stamp->once;
    unsigned earlier = 0;
    for (uint32_t i = 0; i < index; i++) {
        earlier += ops[i].kind == GS_OP_INCREMENT && gs_path_compare(&ops[i].path, &ops[index].path) == 0;
    }
    char *text = gs_arena_alloc(preparing->arena, DERIVED_PREFIX_SIZE + name.length);
    if (!text) {
        return (struct gs_slice){0};
    }
    size_t length = (size_t)snprintf(text, DERIVED_PREFIX_SIZE, "%c%u/", DERIVED, earlier);
    memcpy(text + length, name.bytes, name.length);
    return gs_slice_make(text, length + name.length);
}

static bool is_derived(struct gs_slice name) {
    return name.length > 0 && name.bytes[0] == DERIVED;
}

/* True if two origins can both write an op of this kind with the effect of one. */
static bool is_repeatable(enum gs_op_kind kind) {
    return kind == GS_OP_INCREMENT || kind == GS_OP_INCREMENT_ONCE || kind == GS_OP_ADD || kind == GS_OP_MAX ||
           kind == GS_OP_MIN || kind == GS_OP_ENABLE || kind == GS_OP_DISABLE || kind == GS_OP_SET ||
           kind == GS_OP_REQUIRE;
}

static int refuse(struct gs_preparing *preparing, const struct gs_op *op, const char *member, const char *what) {
    char message[GS_PROBLEM_DETAIL_MAX];
    snprintf(
        message, sizeof(message),
        "cannot %s beside \"once\" without \"writes\":\"home\" in the schema; allowed are increment, add, max, min, "
        "enable, disable, require and set of a register",
        what);
    return gs_preparing_fail(preparing, GS_EINVAL, member, &op->path, message);
}

int gs_preparing_name_increments(struct gs_preparing *preparing) {
    const struct gs_op *ops = preparing->ops;
    struct gs_op *named = gs_arena_alloc(preparing->arena, ((size_t)preparing->op_count + 1) * sizeof(*named));
    if (!named) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < preparing->op_count; i++) {
        preparing->number = i;
        named[i] = ops[i];
        if (!is_repeatable(ops[i].kind)) {
            char what[32];
            snprintf(what, sizeof(what), "take %s", gs_op_name((int)ops[i].kind));
            return refuse(preparing, &ops[i], "/op", what);
        }
        if (ops[i].kind == GS_OP_INCREMENT) {
            named[i].kind = GS_OP_INCREMENT_ONCE;
            named[i].member = derive_name(preparing, ops, i);
            if (named[i].member.length == 0) {
                return GS_ENOMEM;
            }
        }
    }
    preparing->ops = named;
    return 0;
}

/* The type of the visible field at the path, or else the declared type; 0 if there is neither. */
static int find_type(const struct gs_preparing *preparing, const struct gs_path *path) {
    const struct gs_field *field = gs_dot_map_shown_at(preparing->view, path);
    const struct gs_schema_field *wanted = field ? NULL : gs_schema_find(preparing->stamp->schema, path);
    return field ? field->type : wanted ? (int)wanted->type : 0;
}

int gs_preparing_check_named(struct gs_preparing *preparing, const struct gs_op *op) {
    int type = op->path.depth > 0 ? find_type(preparing, &op->path) : GS_TYPE_MAP;
    int64_t by = 0;
    if (op->kind == GS_OP_SET && gs_value_kind(op->value) == GS_KIND_MAP) {
        return refuse(preparing, op, "/value", "be set to an object");
    }
    if (op->kind == GS_OP_SET && type != 0 && type != GS_TYPE_REGISTER) {
        char what[40];
        snprintf(what, sizeof(what), "be set as a %s", gs_type_name(type));
        return refuse(preparing, op, "/op", what);
    }
    if (is_derived(op->member) && type == GS_TYPE_BOUNDED_COUNTER && gs_integer_read(op->value, &by) && by <= 0) {
        return gs_preparing_fail(preparing, GS_EINVAL, "/by", &op->path,
                                 "is a bounded counter, which needs \"by\" above 0 beside \"once\", like \"by\":100, "
                                 "unless the schema has \"writes\":\"home\"");
    }
    return 0;
}

void gs_preparing_show_name(struct gs_preparing *preparing) {
    for (uint32_t i = 0; i < preparing->count; i++) {
        if (is_derived(preparing->changes[i].member)) {
            preparing->changes[i].member = preparing->stamp->once;
        }
    }
}
