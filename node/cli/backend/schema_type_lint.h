/* Finds the rules of a type that probably allow or reject other writes than their author expects. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TYPE_LINT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TYPE_LINT_H

#include "node/cli/backend/schema_folder.h"

/* Adds the findings for `type`, which was read from `directory`, to the folder's `traps`. */
void gs_schema_type_lint(const char *directory, const struct gs_schema_file *type, struct gs_schema_folder *folder);

#endif
