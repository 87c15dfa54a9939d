/* Finds the traps in a schema directory: mistakes that a node accepts, but that fail a call or let a player cheat. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_LINT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_LINT_H

#include "node/cli/backend/schema_folder.h"

/* Fills `folder->traps` for the files that were read from `directory`. Invalid definitions are skipped, because the
 * node reports them. Returns 0 or GS_ENOMEM. */
int gs_schema_lint(const char *directory, struct gs_schema_folder *folder);

#endif
