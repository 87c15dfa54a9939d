#include "node/core/rules/renames.h"

#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/core/waits/waits.h"
#include "node/model/arena_take.h"

enum { ID_SHOWN_MAX = 32 };

static const struct gs_schema *current_schema(const struct gs_core *core, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    return rules != NULL ? &rules->schema : NULL;
}

/* A rule below the new name of a field needs a map there. */
static int admit_nested_rule(const struct gs_schema *schema, const struct gs_schema_field *field,
                             struct gs_problem *problem) {
    if (field->path.depth == 1 || gs_slice_compare(field->declared, field->path.names[0]) == 0) {
        return 0;
    }
    const struct gs_schema_field *parent =
        gs_schema_find(schema, &(struct gs_path){.depth = 1, .names = field->path.names});
    if (parent != NULL && parent->type != GS_TYPE_MAP) {
        return gs_problem_set(problem, GS_EINVAL, "/fields", "\"/%.*s\" is a %s, which has no fields",
                              (int)field->declared.length, (const char *)field->declared.bytes,
                              gs_type_name((int)parent->type));
    }
    return 0;
}

/* True if the proposal renames a field that is stored under an even older name. */
static bool continues_rename(const struct gs_schema *current, const struct gs_schema *proposed) {
    for (uint32_t i = 0; i < proposed->count; i++) {
        const struct gs_slice was = proposed->fields[i].was;
        const struct gs_rename *earlier = was.bytes != NULL ? gs_schema_rename(current, was) : NULL;
        if (earlier != NULL && gs_slice_compare(earlier->stored, was) != 0) {
            return true;
        }
    }
    return false;
}

static void add_links(struct gs_slice added, struct gs_arena *arena, struct gs_slice *links) {
    struct gs_buffer all = {0};
    gs_buffer_append(&all, links->bytes, links->length);
    for (struct gs_items each = gs_items_of(added); gs_items_next(&each);) {
        gs_items_set(&all, each.name, each.value);
    }
    *links = gs_arena_take(arena, &all);
}

int gs_renames_admit(const struct gs_core *core, struct gs_slice type, bool has_aggregates, struct gs_slice restored,
                     struct gs_schema *proposed, struct gs_arena *arena, struct gs_problem *problem) {
    struct gs_slice links = {0};
    const struct gs_schema *current = current_schema(core, type);
    /* Another region may hold a value under a former name, although this region has no aggregates of the type yet. */
    const bool may_have_values = has_aggregates || gs_elsewhere_regions(core) > 1;
    if (may_have_values || continues_rename(current, proposed)) {
        gs_schema_links(current, arena, &links);
    }
    if (restored.length > 0) {
        add_links(restored, arena, &links);
    }
    if (links.length > 0) {
        gs_schema_inherit(proposed, links, arena);
    }
    int error = 0;
    for (uint32_t i = 0; i < proposed->count && error == 0; i++) {
        error = admit_nested_rule(proposed, &proposed->fields[i], problem);
    }
    return error;
}

int gs_renames_check(const struct gs_core *core, struct gs_slice type, const struct gs_schema *proposed,
                     struct gs_slice id, const struct gs_aggregate *aggregate, struct gs_problem *problem) {
    const struct gs_schema *current = current_schema(core, type);
    struct gs_problem cause;
    int error = gs_schema_check_renames(current, proposed, aggregate, &cause);
    if (error != 0 && aggregate == NULL) {
        return gs_problem_set(problem, error, cause.field, "in aggregates that could not be scanned in time, %s",
                              cause.detail);
    }
    if (error != 0) {
        return gs_problem_set(problem, error, cause.field, "in aggregate %.*s, %s",
                              (int)(id.length < ID_SHOWN_MAX ? id.length : ID_SHOWN_MAX), (const char *)id.bytes,
                              cause.detail);
    }
    return 0;
}
