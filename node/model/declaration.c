#include "node/model/declaration.h"

#include <globalstate/json.h>
#include <globalstate/value_rule.h>
#include <globalstate/whole.h>

#include <stdio.h>
#include <string.h>

#define NAME(text) gs_slice_make(text, strlen(text))

/* Puts `name` in front of the problem's field, so that the path grows as an error returns. */
static int blame(int error, struct gs_slice name, struct gs_problem *problem) {
    if (error == 0 || problem == NULL) {
        return error;
    }
    const struct gs_problem cause = *problem;
    struct gs_buffer field = {0};
    gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &field);
    gs_buffer_append(&field, cause.field, strlen(cause.field) + 1);
    (void)gs_problem_set(problem, error, (const char *)field.bytes, "%s", cause.detail);
    gs_buffer_close(&field);
    return error;
}

static int reject(const char *field, const char *detail, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, field, "%s", detail);
}

struct reading {
    struct gs_arena *arena;
    struct gs_problem *problem;
};

static int read_declaration(const struct reading *reading, struct gs_slice name, struct gs_slice map, unsigned depth,
                            struct gs_declaration *into);

/* Any member that only "*" declares may be absent. Unless `optional` is explicitly false, it may also be null. */
static void settle_wildcard(struct gs_slice map, struct gs_declaration *wildcard) {
    wildcard->rule.required = wildcard->rule.required && gs_map_get(map, "optional").length > 0;
}

static int read_members(const struct reading *reading, struct gs_slice map, unsigned depth,
                        struct gs_declaration *into) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    const uint32_t count = gs_read_map(&reader, UINT32_MAX);
    if (reader.error != 0) {
        return reject("", "must be an object, like {\"count\":{\"value\":\"integer\",\"min\":1}}", reading->problem);
    }
    if (count > GS_ACTION_DECLARATIONS_MAX || map.length > GS_ACTION_DECLARATIONS_BYTES_MAX) {
        return gs_problem_set(reading->problem, GS_ETOOBIG, "", "may have at most %d members and %d bytes",
                              GS_ACTION_DECLARATIONS_MAX, GS_ACTION_DECLARATIONS_BYTES_MAX);
    }
    struct gs_declaration *members = gs_arena_alloc(reading->arena, (count + 1) * sizeof *members);
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const bool is_wildcard = depth > 0 && gs_slice_is(name, "*"); /* an argument may have this name */
        struct gs_declaration *member = &members[is_wildcard ? count : into->count++];
        into->items = is_wildcard ? member : into->items;
        const struct gs_slice declaration = gs_skip_value(&reader);
        error = read_declaration(reading, name, declaration, depth, member);
        if (is_wildcard) {
            settle_wildcard(declaration, member);
        }
    }
    into->members = members;
    into->is_closed = into->items == NULL;
    return error;
}

/* Accepts the words of schemas, and those of JSON. */
static unsigned kind_named(struct gs_slice map, const char *member) {
    const struct gs_slice name = gs_map_text(map, member);
    if (gs_slice_is(name, "list") || gs_slice_is(name, "array")) {
        return GS_DECLARES_LIST;
    }
    return gs_slice_is(name, "map") || gs_slice_is(name, "object") ? GS_DECLARES_OBJECT : 0;
}

/* Reads a member that does not nest. gs_value_rule_read validates the remaining members of a scalar. */
static int read_attribute(struct gs_slice map, struct gs_slice name, struct gs_slice value, struct gs_declaration *into,
                          struct gs_problem *problem) {
    int64_t size = 0;
    if (gs_slice_is(name, "type") || gs_slice_is(name, "value")) {
        const bool is_type = gs_slice_is(name, "type");
        if (kind_named(map, is_type ? "type" : "value") == into->kinds && (into->kinds != 0 || !is_type)) {
            return 0;
        }
        return reject("",
                      into->kinds == 0 ? "must be \"list\" or \"map\"; declare a scalar like {\"value\":\"integer\"}"
                                       : "contradicts the other members: \"items\" declares a list, \"members\" an "
                                         "object, and \"maxSize\" limits either; a string has \"maxLength\"",
                      problem);
    }
    if (gs_slice_is(name, "min") || gs_slice_is(name, "max") || gs_slice_is(name, "maxLength")) {
        return into->kinds == 0 ? 0
                                : reject("",
                                         "does not apply to a list or an object: limit its size with \"maxSize\", and "
                                         "its elements inside \"items\" or \"members\"",
                                         problem);
    }
    if (gs_slice_is(name, "optional")) {
        into->rule.required = value.bytes[0] != 0xc3;
        return gs_value_kind(value) == GS_KIND_BOOL ? 0 : reject("", "must be true or false", problem);
    }
    const bool is_size = gs_whole_read(value, &size) && size >= 1 && size <= UINT32_MAX;
    into->rule.max_size = gs_slice_is(name, "maxSize") && is_size ? (uint32_t)size : into->rule.max_size;
    return !gs_slice_is(name, "maxSize") || is_size ? 0 : reject("", "must be a positive integer", problem);
}

static int read_attributes(struct gs_slice map, struct gs_declaration *into, struct gs_problem *problem) {
    static const char *const known[] = {"value", "min",     "max",     "maxLength", "optional",
                                        "items", "members", "maxSize", "type"};
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, map.bytes, map.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && error == 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        bool is_known = false;
        for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
            is_known = is_known || gs_slice_is(name, known[i]);
        }
        error = is_known ? blame(read_attribute(map, name, gs_skip_value(&reader), into, problem), name, problem)
                         : reject("",
                                  "may have only the members value, min, max, maxLength, optional, items, members "
                                  "and maxSize",
                                  problem);
    }
    return error;
}

static int read_contents(const struct reading *reading, struct gs_slice items, struct gs_slice members, unsigned depth,
                         struct gs_declaration *into) {
    struct gs_problem *problem = reading->problem;
    if (depth > GS_DECLARATION_DEPTH_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "", "lists and objects may be nested at most %d levels deep",
                              GS_DECLARATION_DEPTH_MAX);
    }
    if (members.length > 0) {
        return items.length > 0
                   ? reject("/items", "contradicts \"members\"; declare any other member as \"*\" there", problem)
                   : blame(read_members(reading, members, depth, into), NAME("members"), problem);
    }
    if (items.length == 0) {
        return 0;
    }
    struct gs_declaration *item = gs_arena_alloc(reading->arena, sizeof *item);
    const int error = read_declaration(reading, NAME("items"), items, depth, item);
    into->items = item;
    if (error == 0 && into->kinds != GS_DECLARES_LIST) {
        settle_wildcard(items, item);
    }
    return error != 0 || item->rule.required || into->kinds != GS_DECLARES_LIST
               ? error
               : reject("/items/optional", "does not apply to elements, because a null ends a list in Lua", problem);
}

/* `depth` counts the collections around the value. The problem's field begins with `name`. */
static int read_declaration(const struct reading *reading, struct gs_slice name, struct gs_slice map, unsigned depth,
                            struct gs_declaration *into) {
    const struct gs_slice items = gs_map_get(map, "items");
    const struct gs_slice members = gs_map_get(map, "members");
    const unsigned named = kind_named(map, "type") != 0 ? kind_named(map, "type") : kind_named(map, "value");
    *into = (struct gs_declaration){.rule = {.declared = name, .required = true}, .kinds = named};
    if (members.length > 0 || (named == 0 && items.length > 0)) {
        into->kinds = members.length > 0 ? GS_DECLARES_OBJECT : GS_DECLARES_LIST;
    } else if (named == 0 && gs_map_get(map, "maxSize").length > 0) {
        into->kinds = GS_DECLARES_LIST | GS_DECLARES_OBJECT;
    }
    int error = read_attributes(map, into, reading->problem);
    if (error == 0 && into->kinds == 0) {
        return gs_value_rule_read("", name, map, &into->rule, reading->problem);
    }
    error = error != 0 ? error : read_contents(reading, items, members, depth + 1, into);
    return blame(error, name, reading->problem);
}

int gs_declarations_read(const char *name, struct gs_slice map, struct gs_arena *arena, struct gs_declaration *ret_root,
                         struct gs_problem *problem) {
    struct gs_declaration root = {.kinds = GS_DECLARES_OBJECT};
    const int error = read_members(&(struct reading){arena, problem}, map, 0, &root);
    if (error == 0) {
        *ret_root = root;
    }
    return blame(error, NAME(name), problem);
}

/* True if a member is declared as a collection. */
static bool has_collection(const struct gs_declaration *root) {
    for (uint32_t i = 0; i < root->count; i++) {
        if (root->members[i].kinds != 0) {
            return true;
        }
    }
    return false;
}

/* Visits the parts of a value in the order of their bytes. */
struct walk {
    const struct gs_declaration *root;
    enum gs_declared_use use;
    struct gs_arena *arena;
    struct gs_problem *problem;
    struct gs_buffer copy; /* the corrected value up to `rest` */
    const uint8_t *rest;
};

/* Returns the buffer to which the caller appends the replacement of `part`. */
static struct gs_buffer *replace(struct walk *walk, struct gs_slice part) {
    gs_buffer_append(&walk->copy, walk->rest, (size_t)(part.bytes - walk->rest));
    walk->rest = part.bytes + part.length;
    return &walk->copy;
}

static int visit(struct walk *walk, const struct gs_declaration *declaration, struct gs_slice value);

static int visit_scalar(struct walk *walk, const struct gs_schema_field *rule, struct gs_slice value) {
    struct gs_violations violations = {.arena = walk->arena};
    int64_t integer = 0;
    gs_value_rule_check(rule, value, &violations);
    if (violations.count > 0) {
        return reject("", violations.items[0].detail, walk->problem);
    }
    if (rule->value == GS_SCHEMA_INTEGER && gs_value_kind(value) == GS_KIND_DOUBLE && gs_whole_read(value, &integer)) {
        gs_write_int(replace(walk, value), integer);
    }
    return 0;
}

static int reject_unknown(struct walk *walk, const struct gs_declaration *object, struct gs_reader reader,
                          uint32_t count) {
    for (uint32_t at = 0; count > 0; count--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        (void)gs_skip_value(&reader);
        while (at < object->count && gs_slice_compare(object->members[at].rule.declared, name) != 0) {
            at++;
        }
        if (at == object->count) {
            const char *detail = object == walk->root ? "is not an argument of this action" : "is not declared";
            return blame(reject("", detail, walk->problem), name, walk->problem);
        }
    }
    return 0;
}

/* Merges two sorted sequences. A null counts as absent, because the function cannot tell the two apart. */
static int visit_members(struct walk *walk, const struct gs_declaration *object, struct gs_reader reader,
                         uint32_t count) {
    int error = object->is_closed && walk->use != GS_LUA_RESULT ? reject_unknown(walk, object, reader, count) : 0;
    for (uint32_t i = 0, at = 0; i <= count && error == 0; i++) {
        const struct gs_slice name = i < count ? gs_read_str(&reader, SIZE_MAX) : (struct gs_slice){0};
        const struct gs_slice value = i < count ? gs_skip_value(&reader) : (struct gs_slice){0};
        const bool is_given = i < count && gs_value_kind(value) != GS_KIND_NIL;
        const struct gs_declaration *own = object->items;
        for (int order = -1; at < object->count && order < 0; at++) {
            const struct gs_declaration *member = &object->members[at];
            order = i < count ? gs_slice_compare(member->rule.declared, name) : -1;
            if (order > 0) {
                break;
            }
            if ((order < 0 || !is_given) && member->rule.required && walk->use != GS_LUA_RESULT) {
                return blame(reject("", "is missing", walk->problem), member->rule.declared, walk->problem);
            }
            own = order == 0 ? member : own;
        }
        if (i < count && !is_given && own != NULL && own->rule.required && walk->use != GS_LUA_RESULT) {
            return blame(reject("", "must not be null", walk->problem), name, walk->problem);
        }
        error = is_given && own != NULL ? blame(visit(walk, own, value), name, walk->problem) : 0;
    }
    return error;
}

static int visit_elements(struct walk *walk, const struct gs_declaration *item, struct gs_reader reader,
                          uint32_t count) {
    for (uint32_t i = 0; i < count && item != NULL; i++) {
        const int error = visit(walk, item, gs_skip_value(&reader));
        if (error != 0) {
            char index[sizeof "4294967295"];
            (void)snprintf(index, sizeof index, "%u", (unsigned)i);
            return blame(error, NAME(index), walk->problem);
        }
    }
    return 0;
}

static int visit(struct walk *walk, const struct gs_declaration *declaration, struct gs_slice value) {
    static const char *const mismatches[] = {"", "must be a list", "must be an object", "must be a list or an object"};
    const bool validates = walk->use != GS_LUA_RESULT;
    if (declaration->kinds == 0) {
        return validates ? visit_scalar(walk, &declaration->rule, value) : 0;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    bool is_list = gs_value_kind(value) == GS_KIND_ARRAY;
    const uint32_t count = is_list ? gs_read_array(&reader, UINT32_MAX) : gs_read_map(&reader, UINT32_MAX);
    if (reader.error != 0 || (declaration->kinds & (is_list ? GS_DECLARES_LIST : GS_DECLARES_OBJECT)) == 0) {
        if (reader.error != 0 || count > 0 || walk->use == GS_CLIENT_ARGS || declaration == walk->root) {
            return validates ? reject("", mismatches[declaration->kinds], walk->problem) : 0;
        }
        is_list = !is_list;
        (is_list ? gs_write_array : gs_write_map)(replace(walk, value), 0);
    }
    if (validates && declaration->rule.max_size > 0 && count > declaration->rule.max_size) {
        return gs_problem_set(walk->problem, GS_EINVAL, "", "has %u elements; the maximum is %u", (unsigned)count,
                              (unsigned)declaration->rule.max_size);
    }
    return is_list ? visit_elements(walk, declaration->items, reader, count)
                   : visit_members(walk, declaration, reader, count);
}

int gs_declarations_apply(const struct gs_declaration *root, enum gs_declared_use use, struct gs_arena *arena,
                          struct gs_slice *value, struct gs_problem *problem) {
    struct walk walk = {.root = root, .use = use, .arena = arena, .problem = problem, .rest = value->bytes};
    const bool has_work = use == GS_LUA_RESULT ? value->length > 0 && has_collection(root) : root->kinds != 0;
    int error = has_work ? visit(&walk, root, *value) : 0;
    if (error == 0 && walk.rest != value->bytes) {
        (void)replace(&walk, gs_slice_make(value->bytes + value->length, 0));
        *value = gs_slice_make(gs_arena_copy(arena, walk.copy.bytes, walk.copy.length), walk.copy.length);
    }
    gs_buffer_close(&walk.copy);
    return error;
}
