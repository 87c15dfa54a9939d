#include "node/service/rules/access_warnings.h"

#include "node/base/items.h"

#include <globalstate/json_document.h>
#include <globalstate/map_keys.h>

enum { WARNINGS_MAX = 32 };

static const char ineffective[] = "access_rule_ineffective";

struct warnings {
    const struct gs_schema *schema;
    const char *region;
    struct gs_buffer *out; /* NULL if only errors are wanted */
    struct gs_problem *problem;
    int error;
    const struct gs_path *reported[WARNINGS_MAX];
    uint32_t count;
};

static bool starts_with(const struct gs_path *path, const struct gs_path *prefix) {
    bool same = path->depth >= prefix->depth;
    for (uint32_t i = 0; same && i < prefix->depth; i++) {
        same = gs_slice_compare(path->names[i], prefix->names[i]) == 0;
    }
    return same;
}

/* Reports each path once. Without a `code`, the finding is an error, of which the first counts. */
static void report(struct warnings *warnings, const char *code, const struct gs_path *path, const char *text) {
    bool is_new = code == NULL ? warnings->error == 0 : warnings->out != NULL && warnings->count < WARNINGS_MAX;
    for (uint32_t i = 0; is_new && code == ineffective && i < warnings->count; i++) {
        is_new = path->depth != warnings->reported[i]->depth || !starts_with(path, warnings->reported[i]);
    }
    if (!is_new) {
        return;
    }
    struct gs_buffer detail = {0};
    gs_buffer_text(&detail, "the access rule \"");
    gs_path_write(path, &detail);
    gs_buffer_printf(&detail, "\" %s", text);
    if (code == NULL) {
        warnings->error = gs_problem_set(warnings->problem, GS_EINVAL, "/access", "%.*s", (int)detail.length,
                                         (const char *)detail.bytes);
    } else {
        warnings->reported[warnings->count++] = path;
        gs_json_object(warnings->out, NULL);
        gs_json_text(warnings->out, "code", code);
        gs_json_text(warnings->out, "region", warnings->region);
        gs_json_slice(warnings->out, "detail", gs_contents_of(&detail));
        gs_json_end_object(warnings->out);
    }
    gs_buffer_close(&detail);
}

static bool has_declared_members(const struct gs_schema *schema, const struct gs_path *path) {
    bool found = false;
    for (uint32_t i = 0; i < schema->count && !found; i++) {
        found = starts_with(&schema->fields[i].path, path);
    }
    return found;
}

/* True if a rule for the path `written` allows a write at or below `field`. */
static bool reaches(const struct gs_schema *schema, const struct gs_path *written, const struct gs_path *field) {
    bool matches = true;
    for (uint32_t i = 0; matches && i < written->depth && i < field->depth; i++) {
        const struct gs_slice name = written->names[i];
        const struct gs_rename *rename = i == 0 ? gs_schema_rename(schema, name) : NULL;
        matches = gs_slice_is(name, "*") || gs_slice_compare(name, field->names[i]) == 0 ||
                  (gs_slice_is(name, GS_ACCESS_ME) && gs_is_player_id(field->names[i])) ||
                  (rename != NULL && gs_rename_has(rename, field->names[i]));
    }
    return matches;
}

static bool may_restore(const struct gs_schema *schema, const struct gs_access_write *write,
                        const struct gs_path *field) {
    bool found = false;
    for (struct gs_items op = gs_items_of(write->ops); !found && gs_items_next(&op);) {
        found = gs_access_may_restore(schema, field, gs_item_text(op.value));
    }
    return found && reaches(schema, &write->path, field);
}

static void check_writable(struct warnings *warnings, const struct gs_access *access, const struct gs_path *field) {
    for (uint32_t i = 0; i < access->write_count; i++) {
        if (may_restore(warnings->schema, &access->writes[i], field)) {
            report(warnings, NULL, field,
                   "names a field that players can write, so a write in another region can undo a removal: add "
                   "\"writes\":\"home\", or let players write a separate field, such as \"/status/{me}\"");
        }
    }
}

static bool is_declared_map(const struct gs_schema *schema, const struct gs_path *path) {
    const struct gs_schema_field *field = gs_schema_find(schema, path);
    return field != NULL ? field->type == GS_TYPE_MAP : path->depth == 0 || has_declared_members(schema, path);
}

/* A register counts as one player. An undeclared field can be a set or a map. */
static bool admits_several(const struct gs_schema *schema, const struct gs_access_list *who) {
    if (who->anybody || who->field_count + (who->by_id ? 1 : 0) > 1) {
        return true;
    }
    const struct gs_schema_field *field = who->field_count > 0 ? gs_schema_find(schema, who->fields) : NULL;
    return field != NULL ? field->type != GS_TYPE_REGISTER : who->field_count > 0;
}

/* A named field that is not declared can be a map, unless its parent cannot contain fields. */
static bool may_be_map(const struct gs_schema *schema, const struct gs_path *path) {
    const struct gs_schema_field *parent =
        gs_schema_find(schema, &(struct gs_path){.depth = path->depth - 1, .names = path->names});
    return gs_schema_find(schema, path) == NULL && !gs_slice_is(path->names[path->depth - 1], "*") &&
           (parent == NULL || parent->type == GS_TYPE_MAP);
}

/* True if a `*` of the path stands for the name of a declared map. */
static bool matches_declared_map(const struct gs_schema *schema, const struct gs_path *path) {
    bool found = false;
    for (uint32_t i = 0; i < schema->count && !found; i++) {
        const struct gs_schema_field *field = &schema->fields[i];
        found = field->path.depth + (field->type == GS_TYPE_MAP ? 1 : 0) > path->depth &&
                reaches(schema, path, &field->path);
    }
    return found;
}

static void check_parents(struct warnings *warnings, const struct gs_path *path) {
    for (struct gs_path above = {.depth = 1, .names = path->names}; above.depth < path->depth; above.depth++) {
        const struct gs_schema_field *parent = gs_schema_find(warnings->schema, &above);
        const bool ends_with_me = above.depth + 1 == path->depth && gs_slice_is(path->names[above.depth], GS_ACCESS_ME);
        if (parent != NULL && parent->type != GS_TYPE_MAP && !matches_declared_map(warnings->schema, &above) &&
            !(ends_with_me && gs_access_type_has_members((int)parent->type))) {
            report(warnings, NULL, path, "admits nobody, because it points into a field that is not a map");
        }
    }
}

/* True if a closed schema allows no field at the undeclared path. */
static bool is_excluded(const struct gs_schema *schema, const struct gs_path *path) {
    bool excluded = schema->closed && gs_schema_describe_keys(schema, path) == GS_KEYS_UNDECLARED;
    for (struct gs_path above = {.depth = 1, .names = path->names}; excluded && above.depth < path->depth;
         above.depth++) {
        excluded = gs_schema_find(schema, &above) == NULL;
    }
    return excluded;
}

static void check_field(struct warnings *warnings, const struct gs_path *path) {
    const struct gs_schema_field *field = gs_schema_find(warnings->schema, path);
    if (gs_access_path_has_me(path)) {
        report(warnings, NULL, path,
               "admits nobody, because " GS_ACCESS_ME
               " applies only to the paths of `write`: a rule that names a map or set admits all of its members");
    }
    check_parents(warnings, path);
    if (field == NULL && is_excluded(warnings->schema, path)) {
        report(warnings, NULL, path, "admits nobody, because the closed type has no such field");
    } else if (field == NULL && !has_declared_members(warnings->schema, path)) {
        report(warnings, ineffective, path,
               "names an undeclared field, and admits nobody if that is a list, a log or a position in an array: "
               "declare the field as a register, a set or a map");
    } else if (field != NULL && ((field->value != GS_SCHEMA_ANY && field->value != GS_SCHEMA_STRING) ||
                                 field->min.length > 0 || field->max.length > 0)) {
        report(warnings, NULL, path, "admits nobody, because the field cannot hold a string");
    }
}

/* True if the schema declares a map whose keys can be players, unlike a record with named members. */
static bool has_free_keys(const struct gs_schema *schema, const struct gs_path *path) {
    if (path->depth == GS_PATH_DEPTH_MAX) {
        return false;
    }
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    for (uint32_t i = 0; i <= path->depth; i++) {
        names[i] = i < path->depth ? path->names[i] : gs_characters_of("*");
    }
    const struct gs_path any = {.depth = path->depth + 1, .names = names};
    const struct gs_schema_field *own = gs_schema_find(schema, path);
    const bool has_any = gs_schema_describe_keys(schema, &any) != GS_KEYS_UNDECLARED;
    bool has_members = false;
    for (uint32_t i = 0; i < schema->count && !has_members; i++) {
        has_members = gs_schema_rule_is_below(&schema->fields[i], path);
    }
    return own == NULL ? has_any : own->type == GS_TYPE_MAP && !own->has_integer_keys && (has_any || !has_members);
}

/* A check can protect the keys, and an undeclared field of `who` can hold a single player. */
static void check_shared_map(struct warnings *warnings, const struct gs_rules *rules,
                             const struct gs_access_write *write) {
    const struct gs_schema *schema = warnings->schema;
    const struct gs_access_list *who = &write->who;
    const bool is_map = is_declared_map(schema, &write->path) || matches_declared_map(schema, &write->path);
    if (!gs_access_has_op(write->ops, "set") || gs_access_path_has_me(&write->path) || !admits_several(schema, who) ||
        !(is_map || may_be_map(schema, &write->path))) {
        return;
    }
    const bool may_be_one = !who->anybody && !who->by_id && who->field_count == 1 &&
                            gs_schema_describe_keys(schema, who->fields) == GS_KEYS_UNDECLARED;
    const bool is_error = rules->check.length == 0 && !may_be_one && has_free_keys(schema, &write->path);
    struct gs_buffer text = {0};
    gs_buffer_text(&text, "lets several players set a whole map and overwrite each other's keys: use \"");
    gs_path_write(&write->path, &text);
    gs_buffer_text(&text, "/" GS_ACCESS_ME "\" to give each player one key");
    gs_buffer_text(&text, is_error ? ", or end the path in \"/*\" if they share the keys"
                          : is_map ? ""
                                   : ", or declare the field if it is not a map");
    gs_buffer_byte(&text, '\0');
    report(warnings, is_error ? NULL : "access_rule_shared_map", &write->path, (const char *)text.bytes);
    gs_buffer_close(&text);
}

static void check_list(struct warnings *warnings, const struct gs_rules *rules, const struct gs_access_list *list) {
    for (uint32_t i = 0; i < list->field_count; i++) {
        check_field(warnings, &list->fields[i]);
        if (!rules->at_home && rules->volatile_ttl_ms == 0) { /* a volatile removal wins */
            check_writable(warnings, &rules->access, &list->fields[i]);
        }
    }
}

int gs_access_review(const struct gs_rules *rules, const char *region, struct gs_buffer *out,
                     struct gs_problem *problem) {
    struct warnings warnings = {.schema = &rules->schema, .region = region, .out = out, .problem = problem};
    check_list(&warnings, rules, &rules->access.read);
    for (uint32_t i = 0; i < rules->access.write_count; i++) {
        check_parents(&warnings, &rules->access.writes[i].path);
        check_list(&warnings, rules, &rules->access.writes[i].who);
        check_shared_map(&warnings, rules, &rules->access.writes[i]);
    }
    return warnings.error;
}
