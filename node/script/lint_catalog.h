/* Tells the linter (lint.h) which fields, rows and columns the schemas and tables of a release have. */
#ifndef GS_NODE_SCRIPT_LINT_CATALOG_H
#define GS_NODE_SCRIPT_LINT_CATALOG_H

#include <globalstate/delta.h>

/* Each function returns true only if the thing certainly does not exist. An empty name in a path is computed, and
 * stands for any name. */
struct gs_lint_catalog {
    bool (*lacks_field)(const void *context, struct gs_slice type, const struct gs_path *path);
    bool (*lacks_column)(const void *context, struct gs_slice table, const struct gs_path *path);
    bool (*lacks_row)(const void *context, struct gs_slice table, struct gs_slice id);
    const void *context;
};

#endif
