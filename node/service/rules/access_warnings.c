#include "node/service/rules/access_warnings.h"

#include <globalstate/json_document.h>

enum { WARNINGS_MAX = 32 };

struct warnings {
    const struct gs_schema *schema;
    const char *code;
    const char *region;
    struct gs_buffer *out;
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

/* Closes `detail`. */
static void write_warning(const struct warnings *warnings, const char *code, struct gs_buffer *detail) {
    struct gs_buffer *out = warnings->out;
    gs_json_object(out, NULL);
    gs_json_text(out, "code", code);
    gs_json_text(out, "region", warnings->region);
    gs_json_slice(out, "detail", gs_slice_make(detail->bytes, detail->length));
    gs_json_end_object(out);
    out->failed = out->failed != 0 ? out->failed : detail->failed;
    gs_buffer_close(detail);
}

/* Reports each path once. */
static void warn(struct warnings *warnings, const struct gs_path *path, const char *text) {
    bool is_new = warnings->count < WARNINGS_MAX;
    for (uint32_t i = 0; is_new && i < warnings->count; i++) {
        is_new = path->depth != warnings->reported[i]->depth || !starts_with(path, warnings->reported[i]);
    }
    if (!is_new) {
        return;
    }
    warnings->reported[warnings->count++] = path;
    struct gs_buffer detail = {0};
    gs_buffer_text(&detail, "the access rule \"");
    gs_path_write(path, &detail);
    gs_buffer_printf(&detail, "\" %s", text);
    write_warning(warnings, warnings->code, &detail);
}

static void check_parents(struct warnings *warnings, const struct gs_path *path) {
    for (struct gs_path above = {.depth = 1, .names = path->names}; above.depth < path->depth; above.depth++) {
        const struct gs_schema_field *parent = gs_schema_find(warnings->schema, &above);
        const bool ends_with_me = above.depth + 1 == path->depth && gs_slice_is(path->names[above.depth], GS_ACCESS_ME);
        if (parent != NULL && parent->type != GS_TYPE_MAP &&
            !(ends_with_me && gs_access_type_has_members((int)parent->type))) {
            warn(warnings, path, "admits nobody, because it points into a field that is not a map");
        }
    }
}

static bool has_declared_members(const struct gs_schema *schema, const struct gs_path *path) {
    bool found = false;
    for (uint32_t i = 0; i < schema->count && !found; i++) {
        found = starts_with(&schema->fields[i].path, path);
    }
    return found;
}

static void check_list(struct warnings *warnings, const struct gs_access_list *list) {
    for (uint32_t i = 0; i < list->field_count; i++) {
        const struct gs_path *path = &list->fields[i];
        const struct gs_schema_field *field = gs_schema_find(warnings->schema, path);
        if (gs_access_path_has_me(path)) {
            warn(warnings, path,
                 "does not match the player, because " GS_ACCESS_ME
                 " applies only to the paths of `write`: a rule that names a map or set admits all of its members");
        }
        check_parents(warnings, path);
        if (field == NULL && !has_declared_members(warnings->schema, path)) {
            warn(warnings, path,
                 "names an undeclared field, and admits nobody if that is a list, a log or a position in an array: "
                 "declare the field as a register, a set or a map");
        } else if (field != NULL && ((field->value != GS_SCHEMA_ANY && field->value != GS_SCHEMA_STRING) ||
                                     field->min.length > 0 || field->max.length > 0)) {
            warn(warnings, path, "admits nobody, because the field cannot hold a string");
        }
    }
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

static void check_writable(struct warnings *warnings, const struct gs_access *access,
                           const struct gs_access_list *list) {
    for (uint32_t i = 0; i < list->field_count; i++) {
        for (uint32_t j = 0; j < access->write_count; j++) {
            if (reaches(warnings->schema, &access->writes[j].path, &list->fields[i])) {
                warn(warnings, &list->fields[i],
                     "names a field that players can write, so a concurrent write in another region can undo a "
                     "removal: let players write a separate field, such as \"/status/{me}\" instead of "
                     "\"/members/*/status\", or give a durable type \"writes\":\"home\"");
            }
        }
    }
}

static void check_removals(const struct gs_rules *rules, const char *region, struct gs_buffer *out) {
    struct warnings warnings = {
        .schema = &rules->schema, .code = "access_removal_unsafe", .region = region, .out = out};
    check_writable(&warnings, &rules->access, &rules->access.read);
    for (uint32_t i = 0; i < rules->access.write_count; i++) {
        check_writable(&warnings, &rules->access, &rules->access.writes[i].who);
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

static void check_shared_map(const struct warnings *warnings, const struct gs_access_write *write) {
    const bool is_map =
        is_declared_map(warnings->schema, &write->path) || matches_declared_map(warnings->schema, &write->path);
    if (!gs_access_has_op(write->ops, "set") || gs_access_path_has_me(&write->path) ||
        !admits_several(warnings->schema, &write->who) || !(is_map || may_be_map(warnings->schema, &write->path))) {
        return;
    }
    struct gs_buffer detail = {0};
    gs_buffer_text(&detail, "the access rule \"");
    gs_path_write(&write->path, &detail);
    gs_buffer_text(&detail, "\" lets several players set a whole map and overwrite each other's keys: use \"");
    gs_path_write(&write->path, &detail);
    gs_buffer_text(&detail, "/" GS_ACCESS_ME "\" to give each player one key");
    gs_buffer_text(&detail, is_map ? "" : ", or declare the field if it is not a map");
    write_warning(warnings, "access_rule_shared_map", &detail);
}

void gs_access_warnings_write(const struct gs_rules *rules, const char *region, struct gs_buffer *out) {
    struct warnings warnings = {
        .schema = &rules->schema, .code = "access_rule_ineffective", .region = region, .out = out};
    check_list(&warnings, &rules->access.read);
    for (uint32_t i = 0; i < rules->access.write_count; i++) {
        check_parents(&warnings, &rules->access.writes[i].path);
        check_list(&warnings, &rules->access.writes[i].who);
        check_shared_map(&warnings, &rules->access.writes[i]);
    }
    if (!rules->at_home) {
        check_removals(rules, region, out);
    }
}
