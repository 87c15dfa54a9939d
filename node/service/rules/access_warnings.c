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
    struct gs_buffer *out = warnings->out;
    struct gs_buffer detail = {0};
    gs_buffer_text(&detail, "the access rule \"");
    gs_path_write(path, &detail);
    gs_buffer_printf(&detail, "\" %s", text);
    gs_json_object(out, NULL);
    gs_json_text(out, "code", warnings->code);
    gs_json_text(out, "region", warnings->region);
    gs_json_slice(out, "detail", gs_slice_make(detail.bytes, detail.length));
    gs_json_end_object(out);
    out->failed = out->failed != 0 ? out->failed : detail.failed;
    gs_buffer_close(&detail);
}

static void check_parents(struct warnings *warnings, const struct gs_path *path) {
    for (struct gs_path above = {.depth = 1, .names = path->names}; above.depth < path->depth; above.depth++) {
        const struct gs_schema_field *parent = gs_schema_find(warnings->schema, &above);
        if (parent != NULL && parent->type != GS_TYPE_MAP) {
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

void gs_access_warnings_write(const struct gs_rules *rules, const char *region, struct gs_buffer *out) {
    struct warnings warnings = {
        .schema = &rules->schema, .code = "access_rule_ineffective", .region = region, .out = out};
    check_list(&warnings, &rules->access.read);
    for (uint32_t i = 0; i < rules->access.write_count; i++) {
        check_parents(&warnings, &rules->access.writes[i].path);
        check_list(&warnings, &rules->access.writes[i].who);
    }
    if (!rules->at_home) {
        check_removals(rules, region, out);
    }
}
