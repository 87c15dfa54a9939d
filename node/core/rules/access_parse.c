/* Reads and validates the member `access` of a schema. */
#include "node/base/items.h"
#include "node/core/rules/access.h"

#include "node/model/op_properties.h"

#include <globalstate/json.h>
#include <globalstate/traits.h>
#include <globalstate/whole.h>

#include <stdio.h>

enum { NAME_SHOWN_MAX = 64, OPS_MAX = 64 };

#define LIST_EXAMPLE "[\"/owner\",\"/members\"]"
#define WRITE_EXAMPLE "{\"who\":[\"/owner\"],\"ops\":[\"set\",\"unset\"]}"

struct parsing {
    const struct gs_schema *schema;
    struct gs_arena *arena;
    struct gs_problem *problem;
};

static int shown_length(struct gs_slice name) {
    return name.length < NAME_SHOWN_MAX ? (int)name.length : NAME_SHOWN_MAX;
}

/* "parent/name", escaped as RFC 6901 requires, and truncated to fit. */
static void join(char ret_place[GS_PROBLEM_FIELD_MAX], const char *parent, struct gs_slice name) {
    struct gs_buffer text = {0};
    gs_buffer_text(&text, parent);
    gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &text);
    gs_buffer_byte(&text, '\0');
    (void)snprintf(ret_place, GS_PROBLEM_FIELD_MAX, "%s", (const char *)text.bytes);
    gs_buffer_close(&text);
}

/* An object that has no members other than `names`, which end with NULL. `listed` has them for the message. */
static int check_members(struct gs_slice value, const char *place, const char *const *names, const char *listed,
                         const char *example, struct gs_problem *problem) {
    if (gs_value_kind(value) != GS_KIND_MAP) {
        return gs_problem_set(problem, GS_EINVAL, place, "must be an object like %s", example);
    }
    for (struct gs_items each = gs_items_of(value); gs_items_next(&each);) {
        const char *const *known = names;
        while (*known != NULL && !gs_slice_is(each.name, *known)) {
            known++;
        }
        if (*known == NULL) {
            char member[GS_PROBLEM_FIELD_MAX];
            join(member, place, each.name);
            return gs_problem_set(problem, GS_EINVAL, member, "is unknown: the members are %s, as in %s", listed,
                                  example);
        }
    }
    return 0;
}

static int parse_field(const struct parsing *parsing, struct gs_slice text, const char *place,
                       struct gs_path *ret_path) {
    int error = text.length > 0 ? gs_path_parse(text, parsing->arena, ret_path) : GS_EPATH;
    if (error != 0) {
        return gs_problem_set(parsing->problem, GS_EINVAL, place,
                              "must be \"id\", \"*\" or the JSON Pointer of a field, like \"/owner\"");
    }
    for (uint32_t i = 0; i < ret_path->depth; i++) {
        if (gs_slice_is(ret_path->names[i], "*")) {
            return gs_problem_set(parsing->problem, GS_EINVAL, place,
                                  "must name one field, like \"/members\", which admits every key of that map");
        }
    }
    const struct gs_schema_field *field = gs_schema_find(parsing->schema, ret_path);
    if (field != NULL && field->type != GS_TYPE_REGISTER && !gs_type_has((int)field->type, GS_TRAIT_ROSTER)) {
        return gs_problem_set(parsing->problem, GS_EINVAL, place,
                              "\"%.*s\" is a %s, but a rule must name a register, a set or a map", shown_length(text),
                              (const char *)text.bytes, gs_type_name((int)field->type));
    }
    return 0;
}

static int parse_list(const struct parsing *parsing, struct gs_slice value, const char *place,
                      struct gs_access_list *ret_list) {
    struct gs_items each = gs_items_of(value);
    const uint32_t count = each.left;
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return gs_problem_set(parsing->problem, GS_EINVAL, place, "must be an array of rules, like " LIST_EXAMPLE);
    }
    if (count > GS_ACCESS_RULES_MAX) {
        return gs_problem_set(parsing->problem, GS_ETOOBIG, place, "has more than %d rules", GS_ACCESS_RULES_MAX);
    }
    struct gs_path *fields = gs_arena_alloc(parsing->arena, (count + 1) * sizeof *fields);
    struct gs_access_list list = {.fields = fields};
    int error = 0;
    for (uint32_t i = 0; error == 0 && gs_items_next(&each); i++) {
        const struct gs_slice rule = gs_item_text(each.value);
        if (gs_slice_is(rule, "*")) {
            list.anybody = true;
        } else if (gs_slice_is(rule, "id")) {
            list.by_id = true;
        } else {
            char element[GS_PROBLEM_FIELD_MAX + 16];
            (void)snprintf(element, sizeof element, "%s/%u", place, (unsigned)i);
            error = parse_field(parsing, rule, element, &fields[list.field_count++]);
        }
    }
    *ret_list = list;
    return error;
}

static bool is_op(struct gs_slice name) {
    for (int kind = 0; kind < GS_OP_KIND_COUNT; kind++) {
        if (gs_slice_is(name, gs_op_name(kind))) {
            return !gs_slice_is(name, gs_op_name(GS_OP_KIND_COUNT)); /* the name of an unused number */
        }
    }
    return false;
}

/* These control the lifetime of an aggregate, the types of its fields, or what regions own. */
static bool is_for_servers(struct gs_slice name) {
    bool found = false;
    for (int kind = 0; kind < GS_OP_KIND_COUNT && !found; kind++) {
        found = gs_op_has((enum gs_op_kind)kind, GS_OPS_SERVER_ONLY) && gs_slice_is(name, gs_op_name(kind));
    }
    return found;
}

static int check_ops(struct gs_slice value, const char *place, struct gs_problem *problem) {
    struct gs_items each = gs_items_of(value);
    const uint32_t count = each.left;
    if (gs_value_kind(value) != GS_KIND_ARRAY || count == 0 || count > OPS_MAX) {
        return gs_problem_set(problem, GS_EINVAL, place, "must list 1 to %d operations, like [\"set\",\"unset\"]",
                              OPS_MAX);
    }
    for (uint32_t i = 0; gs_items_next(&each); i++) {
        const struct gs_slice name = gs_item_text(each.value);
        char element[GS_PROBLEM_FIELD_MAX + 16];
        (void)snprintf(element, sizeof element, "%s/%u", place, (unsigned)i);
        if (!is_op(name)) {
            return gs_problem_set(problem, GS_EINVAL, element, "must be the name of an operation, like \"set\"");
        }
        if (is_for_servers(name)) {
            return gs_problem_set(problem, GS_EINVAL, element, "a schema cannot allow players to use \"%.*s\"",
                                  shown_length(name), (const char *)name.bytes);
        }
    }
    return 0;
}

static int parse_write(const struct parsing *parsing, struct gs_slice path, struct gs_slice value,
                       struct gs_access_write *ret_write) {
    char place[GS_PROBLEM_FIELD_MAX];
    char member[GS_PROBLEM_FIELD_MAX];
    join(place, "/access/write", path);
    int error = gs_path_parse(path, parsing->arena, &ret_write->path);
    if (error != 0) {
        return gs_problem_set(parsing->problem, GS_EINVAL, place,
                              "the name must be a JSON Pointer, like \"/settings\"");
    }
    error = check_members(value, place, (const char *const[]){"who", "ops", NULL}, "who and ops", WRITE_EXAMPLE,
                          parsing->problem);
    join(member, place, gs_slice_make("who", 3));
    error = error != 0 ? error : parse_list(parsing, gs_map_get(value, "who"), member, &ret_write->who);
    join(member, place, gs_slice_make("ops", 3));
    ret_write->ops = gs_map_get(value, "ops");
    return error != 0 ? error : check_ops(ret_write->ops, member, parsing->problem);
}

static int parse_writes(const struct parsing *parsing, struct gs_slice value, struct gs_access *access) {
    static const char place[] = "/access/write";
    struct gs_items each = gs_items_of(value);
    const uint32_t count = each.left;
    if (!each.is_map) {
        return gs_problem_set(parsing->problem, GS_EINVAL, place,
                              "must be an object like {\"/settings\":" WRITE_EXAMPLE "}");
    }
    if (count > GS_ACCESS_PATHS_MAX) {
        return gs_problem_set(parsing->problem, GS_ETOOBIG, place, "has more than %d paths", GS_ACCESS_PATHS_MAX);
    }
    struct gs_access_write *writes = gs_arena_alloc(parsing->arena, (count + 1) * sizeof *writes);
    int error = 0;
    for (uint32_t i = 0; error == 0 && gs_items_next(&each); i++) {
        error = parse_write(parsing, each.name, each.value, &writes[i]);
    }
    access->writes = writes;
    access->write_count = count;
    return error;
}

static int parse_max_bytes(struct gs_slice value, struct gs_access *access, struct gs_problem *problem) {
    int64_t bytes = 0;
    if (value.length > 0 && (!gs_whole_read(value, &bytes) || bytes < 0 || bytes > UINT32_MAX)) {
        return gs_problem_set(problem, GS_EINVAL, "/access/maxBytes", "must be an integer from 0 to %u", UINT32_MAX);
    }
    access->has_max_bytes = value.length > 0;
    access->max_bytes = (uint32_t)bytes;
    return 0;
}

int gs_access_parse(struct gs_slice value, const struct gs_schema *schema, struct gs_arena *arena,
                    struct gs_access *ret_access, struct gs_problem *problem) {
    const struct parsing parsing = {.schema = schema, .arena = arena, .problem = problem};
    int error = check_members(value, "/access", (const char *const[]){"read", "write", "maxBytes", NULL},
                              "read, write and maxBytes", "{\"read\":" LIST_EXAMPLE "}", problem);
    if (error != 0) {
        return error;
    }
    struct gs_access access = {.read_value = gs_map_get(value, "read")};
    const struct gs_slice write = gs_map_get(value, "write");
    if (access.read_value.length > 0) {
        error = parse_list(&parsing, access.read_value, "/access/read", &access.read);
    }
    if (error == 0 && write.length > 0) {
        error = parse_writes(&parsing, write, &access);
    }
    error = error != 0 ? error : parse_max_bytes(gs_map_get(value, "maxBytes"), &access, problem);
    if (error == 0) {
        *ret_access = access;
    }
    return error;
}

void gs_access_default_to_public(struct gs_access *access) {
    static const uint8_t anybody[] = {0x91, 0xa1, '*'}; /* ["*"] */
    if (access->read_value.length == 0) {
        access->read_value = gs_slice_make(anybody, sizeof anybody);
        access->read.anybody = true;
    }
}

bool gs_access_has_op(struct gs_slice ops, const char *name) {
    bool found = false;
    for (struct gs_items each = gs_items_of(ops); !found && gs_items_next(&each);) {
        found = gs_slice_is(gs_item_text(each.value), name);
    }
    return found;
}

bool gs_access_path_has_me(const struct gs_path *path) {
    bool found = false;
    for (uint32_t i = 0; i < path->depth && !found; i++) {
        found = gs_slice_is(path->names[i], GS_ACCESS_ME);
    }
    return found;
}

bool gs_access_type_has_members(int type) {
    return gs_type_has(type, GS_TRAIT_MEMBER_RULE);
}
