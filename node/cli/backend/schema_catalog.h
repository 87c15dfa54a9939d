/* Answers the linter's questions about fields, rows and columns from the files of a schema directory. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_CATALOG_H
#define GS_NODE_CLI_BACKEND_SCHEMA_CATALOG_H

#include "node/cli/backend/schema_folder.h"
#include "node/script/analysis/lint_catalog.h"

#include <globalstate/schema.h>

/* The catalog borrows `folder` and `kept`, which may be NULL and supplies the schemas without a file. It lives in
 * `arena`. An unknown type or table lacks nothing, and neither does a schema that is not closed. */
void gs_schema_catalog_make(const struct gs_schema_folder *folder, const struct gs_schema_folder *kept,
                            struct gs_arena *arena, struct gs_lint_catalog *ret_catalog);

/* Returns the type that the rule's `value` requires. */
enum gs_lint_type gs_schema_catalog_scalar(const struct gs_schema_field *rule);

#endif
