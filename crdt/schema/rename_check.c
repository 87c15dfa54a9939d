/* Whether a change of schema would separate an aggregate's value from a name that clients use for it. */
#include <globalstate/schema.h>

enum { SHOWN_MAX = 24 /* bytes of a name in a message */ };

#define NAME(name) (int)((name).length < SHOWN_MAX ? (name).length : SHOWN_MAX), (const char *)(name).bytes

struct checking {
    const struct gs_schema *before, *after;
    const struct gs_aggregate *aggregate; /* NULL: one that has each renamed field under its stored name */
    struct gs_problem *problem;
};

static bool has(const struct checking *checking, struct gs_slice name) {
    if (checking->aggregate) {
        return gs_aggregate_has_name(checking->aggregate, name);
    }
    const struct gs_rename *rename = gs_schema_rename(checking->before, name);
    return rename && gs_slice_compare(rename->stored, name) == 0;
}

static bool is_mentioned(const struct gs_schema *schema, struct gs_slice name) {
    bool mentioned = gs_schema_rename(schema, name) != NULL;
    for (uint32_t i = 0; i < schema->count && !mentioned; i++) {
        mentioned = gs_slice_compare(schema->fields[i].declared, name) == 0;
    }
    return mentioned;
}

/* True if `name` still leads to the field that is stored under `place`. */
static bool leads_to(const struct checking *checking, struct gs_slice name, struct gs_slice place) {
    const struct gs_rename *rename = gs_schema_rename(checking->after, name);
    if (rename && !checking->aggregate) {
        return gs_rename_has(rename, place);
    }
    return gs_slice_compare(rename ? gs_rename_resolve(rename, checking->aggregate, name) : name, place) == 0;
}

/* The names that the new schema mentions must keep the value. If it mentions none, the name that clients use must. */
static int check_kept(const struct checking *checking, const struct gs_rename *rename) {
    bool any = false;
    if (!has(checking, gs_rename_resolve(rename, checking->aggregate, rename->stored))) {
        return 0;
    }
    for (uint32_t i = 0; i < rename->count && !any; i++) {
        any = is_mentioned(checking->after, rename->names[i]);
    }
    for (uint32_t i = 0; i < (any ? rename->count : 1); i++) {
        struct gs_slice name = rename->names[i];
        struct gs_slice place = gs_rename_resolve(rename, checking->aggregate, name);
        if (!leads_to(checking, name, place) && (!any || is_mentioned(checking->after, name))) {
            return gs_problem_set(checking->problem, GS_ERENAME, "/fields",
                                  "\"/%.*s\" would lose its value, which is stored as \"/%.*s\": keep the field and "
                                  "its \"was\", or name only the stored field",
                                  NAME(name), NAME(place));
        }
    }
    return 0;
}

/* Two fields that hold values cannot become one. */
static int check_joined(const struct checking *checking, const struct gs_rename *rename) {
    const struct gs_slice *first = NULL;
    for (uint32_t i = 0; i < rename->count; i++) {
        const struct gs_slice *name = &rename->names[i];
        if (!has(checking, *name)) {
            continue;
        }
        const struct gs_rename *old = gs_schema_rename(checking->before, *name);
        if (first && !(old && gs_rename_has(old, *first))) {
            return gs_problem_set(checking->problem, GS_ERENAME, "/fields",
                                  "\"/%.*s\" and \"/%.*s\" both hold a value and cannot become one field: unset one of "
                                  "them first",
                                  NAME(*first), NAME(*name));
        }
        first = first ? first : name;
    }
    return 0;
}

int gs_schema_check_renames(const struct gs_schema *before, const struct gs_schema *after,
                            const struct gs_aggregate *aggregate, struct gs_problem *problem) {
    const struct checking checking = {.before = before, .after = after, .aggregate = aggregate, .problem = problem};
    int error = 0;
    for (uint32_t i = 0; before && i < before->rename_count && error == 0; i++) {
        error = check_kept(&checking, &before->renames[i]);
    }
    for (uint32_t i = 0; i < after->rename_count && error == 0; i++) {
        error = check_joined(&checking, &after->renames[i]);
    }
    return error;
}
