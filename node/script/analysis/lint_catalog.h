/* Tells the linter (lint.h) which fields, rows and columns the schemas and tables of a release have. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_LINT_CATALOG_H
#define GS_NODE_SCRIPT_ANALYSIS_LINT_CATALOG_H

#include <globalstate/delta.h>

/* What a field, a column or an argument certainly holds. */
enum gs_lint_type {
    GS_LINT_UNKNOWN,
    GS_LINT_UNDECLARED, /* the schema has no rule for the field */
    GS_LINT_NUMBER,
    GS_LINT_STRING,
    GS_LINT_SET,
    GS_LINT_LIST, /* or a log or a leaderboard */
    GS_LINT_MAP,
    GS_LINT_INTEGER_MAP /* a map with "keys":"integer" */
};

/* What an action declares in its member `keys`. */
enum gs_lint_keys { GS_LINT_KEYS_UNDECLARED, GS_LINT_KEYS_STRING, GS_LINT_KEYS_INTEGER };

/* Each `lacks_` function returns true only if the thing certainly does not exist. An empty name in a path is computed,
 * and stands for any name. */
struct gs_lint_catalog {
    bool (*lacks_field)(const void *context, struct gs_slice type, const struct gs_path *path);
    bool (*lacks_column)(const void *context, struct gs_slice table, const struct gs_path *path);
    bool (*lacks_row)(const void *context, struct gs_slice table, struct gs_slice id);
    enum gs_lint_type (*type_of_field)(const void *context, struct gs_slice type, const struct gs_path *path);
    enum gs_lint_type (*type_of_column)(const void *context, struct gs_slice table, const struct gs_path *path);
    /* Returns n if the rows have the ids 1 to n in file order, and otherwise 0. */
    uint32_t (*count_sequence)(const void *context, struct gs_slice table);
    /* In a type without homes, returns the depth of a map at or above `path` whose keys grant access; or 0. */
    uint32_t (*find_roster)(const void *context, struct gs_slice type, const struct gs_path *path);
    const void *context;
};

#endif
