/* Ops as clients send them: an array of objects, every member known and of the right kind. What an op may have, its
 * kind of change says (crdt/types/type.h). */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

struct member {
    struct gs_slice name;
    struct gs_slice value;
};

struct gs_asked {
    const char *prefix;
    uint32_t number;
    struct gs_arena *arena;
    struct gs_problem *problem;
    struct member *members; /* all, "op" and "path" too */
    uint32_t count;
};

int gs_asked_refuse(const struct gs_asked *asked, int code, const char *member, const char *message) {
    char field[GS_PROBLEM_FIELD_MAX];
    snprintf(field, sizeof(field), "%s/%u%s", asked->prefix ? asked->prefix : "", (unsigned)asked->number, member);
    return gs_problem_set(asked->problem, code, field, "%s", message);
}

struct gs_slice gs_asked_member(const struct gs_asked *asked, const char *name) {
    for (uint32_t i = 0; i < asked->count; i++) {
        if (gs_slice_is(asked->members[i].name, name)) {
            return asked->members[i].value;
        }
    }
    return (struct gs_slice){0};
}

bool gs_asked_text(const struct gs_asked *asked, const char *name, struct gs_slice *ret_text) {
    return gs_text_read(gs_asked_member(asked, name), ret_text);
}

struct gs_arena *gs_asked_arena(const struct gs_asked *asked) {
    return asked->arena;
}

int gs_asked_by(const struct gs_asked *asked, int64_t least, struct gs_op *op) {
    int64_t by = 0;
    if (!gs_whole_read(gs_asked_member(asked, "by"), &by)) {
        return gs_asked_refuse(asked, GS_ETYPE, "/by", "\"by\" must be a 64-bit integer");
    }
    if (by < least) {
        return gs_asked_refuse(asked, GS_EINVAL, "/by", "\"by\" must be at least 1");
    }
    return gs_asked_settle(asked, gs_asked_member(asked, "by"), &op->value);
}

int gs_asked_settle(const struct gs_asked *asked, struct gs_slice value, struct gs_slice *ret_value) {
    int error = gs_whole_settle(value, asked->arena, ret_value);
    return error != 0 ? gs_asked_refuse(asked, error, "", gs_error_message(error)) : 0;
}

static int read_members(struct gs_asked *asked, struct gs_slice object) {
    struct gs_reader reader;
    if (gs_value_kind(object) != GS_KIND_MAP) {
        return gs_asked_refuse(asked, GS_EINVAL, "", "an op must be an object");
    }
    gs_reader_init(&reader, object.bytes, object.length);
    asked->count = 0;
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    asked->members = gs_arena_alloc(asked->arena, ((size_t)count + 1) * sizeof(*asked->members));
    if (!asked->members) {
        return gs_asked_refuse(asked, GS_ENOMEM, "", gs_error_message(GS_ENOMEM));
    }
    while (asked->count < count && reader.error == 0) {
        struct member *member = &asked->members[asked->count++];
        member->name = gs_read_str(&reader, SIZE_MAX);
        member->value = gs_read_nested(&reader);
    }
    return reader.error == 0 ? 0 : gs_asked_refuse(asked, GS_EINVAL, "", "the op is not a canonical value");
}

static int find_kind(const struct gs_asked *asked, int *ret_kind) {
    struct gs_slice name;
    const struct gs_slice value = gs_asked_member(asked, "op");
    if (value.length == 0) {
        return gs_asked_refuse(asked, GS_EINVAL, "/op", "the op has no \"op\"");
    }
    if (!gs_text_read(value, &name)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/op", "\"op\" must be a string");
    }
    *ret_kind = gs_kind_asked(name);
    if (*ret_kind >= 0) {
        return 0;
    }
    char known[GS_PROBLEM_DETAIL_MAX] = "known ops are ";
    size_t length = strlen(known);
    const char *separator = "";
    for (int i = 0; i < GS_OP_KIND_COUNT && length < sizeof(known); i++) {
        const struct gs_kind_info *info = gs_kind_find(i);
        if (info && info->form && !(info->traits & GS_KIND_OWN)) {
            length += (size_t)snprintf(known + length, sizeof(known) - length, "%s%s", separator, info->op);
            separator = ", ";
        }
    }
    return gs_asked_refuse(asked, GS_EUNKNOWNOP, "/op", known);
}

static bool is_among(struct gs_slice name, const char *const *names, size_t count) {
    bool found = false;
    for (size_t i = 0; i < count && names[i] && !found; i++) {
        found = gs_slice_is(name, names[i]);
    }
    return found;
}

/* What does not belong is reported before what is missing. */
static int check_members(const struct gs_asked *asked, const struct gs_kind_info *info) {
    static const char *const all[] = {"op", "path"};
    const struct gs_op_form *form = info->form;
    const size_t most_all = info->traits & GS_KIND_OF_ALL ? 1 : 2;
    const size_t most = sizeof(form->needs) / sizeof(form->needs[0]);
    const size_t most_may = sizeof(form->may) / sizeof(form->may[0]);
    char place[64];
    for (uint32_t i = 0; i < asked->count; i++) {
        struct gs_slice name = asked->members[i].name;
        if (!is_among(name, all, most_all) && !is_among(name, form->needs, most) &&
            !is_among(name, form->may, most_may)) {
            snprintf(place, sizeof(place), "/%.*s", name.length < 40 ? (int)name.length : 40, (const char *)name.bytes);
            return gs_asked_refuse(asked, GS_EINVAL, place, "this op does not accept this member");
        }
    }
    for (size_t i = 0; i < most && form->needs[i]; i++) {
        if (gs_asked_member(asked, form->needs[i]).length == 0) {
            snprintf(place, sizeof(place), "/%s", form->needs[i]);
            return gs_asked_refuse(asked, GS_EINVAL, place, "this op requires this member");
        }
    }
    return 0;
}

static int read_path(const struct gs_asked *asked, struct gs_path *ret_path) {
    struct gs_slice text;
    const struct gs_slice value = gs_asked_member(asked, "path");
    if (value.length == 0) {
        return gs_asked_refuse(asked, GS_EINVAL, "/path", "the op has no \"path\"");
    }
    if (!gs_text_read(value, &text)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/path", "\"path\" must be a string");
    }
    int error = gs_path_parse(text, asked->arena, ret_path);
    if (error == 0 && gs_expiry_is_at(ret_path)) {
        return gs_asked_refuse(asked, GS_EPATH, "/path", gs_expiry_reserved);
    }
    return error != 0 ? gs_asked_refuse(asked, error, "/path", gs_path_error_message(error)) : 0;
}

static int read_value(const struct gs_asked *asked, const struct gs_kind_info *info, struct gs_op *op) {
    char place[32];
    struct gs_slice value = gs_asked_member(asked, info->member);
    int error = info->traits & GS_KIND_WHOLE ? gs_asked_settle(asked, value, &value) : 0;
    if (error != 0 || !info->fits || info->fits(value)) {
        op->value = value;
        return error;
    }
    snprintf(place, sizeof(place), "/%s", info->member);
    return gs_asked_refuse(asked, GS_ETYPE, place, info->misfit ? info->misfit : "this op does not accept this value");
}

static int parse_op(struct gs_asked *asked, struct gs_slice object, struct gs_op *ret_op) {
    int kind = 0;
    struct gs_op op = {.kind = GS_OP_SET};
    int error = read_members(asked, object);
    error = error != 0 ? error : find_kind(asked, &kind);
    const struct gs_kind_info *info = gs_kind_find(kind);
    bool has_path = error == 0 && (info->traits & GS_KIND_OF_ALL) == 0;
    error = has_path ? read_path(asked, &op.path) : error;
    error = error != 0 ? error : check_members(asked, info);
    if (error == 0) {
        op.kind = (enum gs_op_kind)kind;
        error = info->form->read ? info->form->read(asked, &op) : read_value(asked, info, &op);
    }
    if (error == 0) {
        *ret_op = op;
    }
    return error;
}

int gs_ops_parse(struct gs_slice array, const char *prefix, struct gs_arena *arena, struct gs_op **ret_ops,
                 uint32_t *ret_count, struct gs_problem *problem) {
    if (gs_value_kind(array) != GS_KIND_ARRAY) {
        return gs_problem_set(problem, GS_EINVAL, prefix, "the ops must be an array");
    }
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    if (count > GS_OPS_PER_EVENT_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, prefix, "an event can have at most %d ops", GS_OPS_PER_EVENT_MAX);
    }
    struct gs_op *ops = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*ops));
    if (!ops) {
        return gs_problem_set(problem, GS_ENOMEM, prefix, "%s", gs_error_message(GS_ENOMEM));
    }
    struct gs_asked asked = {.prefix = prefix, .arena = arena, .problem = problem};
    for (uint32_t i = 0; i < count; i++) {
        asked.number = i;
        int error = parse_op(&asked, gs_skip_value(&reader), &ops[i]);
        if (error != 0) {
            return error;
        }
    }
    *ret_ops = ops;
    *ret_count = count;
    return 0;
}
