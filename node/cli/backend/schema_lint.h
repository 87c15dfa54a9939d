/* Analyzes the code and the declarations of a backend (node/script/analysis/lint.h), for mistakes that fail a call,
 * give a wrong result or let a player cheat. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_LINT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_LINT_H

#include "node/cli/backend/schema_folder.h"

/* Adds to the `errors` and `traps` of the files that were read from `directory`. The code may also use the definitions
 * in `kept`, which may be NULL. Invalid definitions are skipped, because the node reports them. Returns 0, or GS_ENOMEM
 * if Lua's memory budget is exhausted. */
int gs_schema_lint(const char *directory, const struct gs_schema_folder *kept, struct gs_schema_folder *folder);

struct gs_analysis;
/* The same for the definitions of a request to the node (node/service/actions/analysis.h). Returns 0, GS_ENOMEM, or
 * GS_EINVAL for the first error, whose field is a member of its definition. */
int gs_schema_lint_request(struct gs_analysis *analysis, struct gs_problem *problem);

#endif
