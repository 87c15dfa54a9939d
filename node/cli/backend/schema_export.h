/* Writes definitions as the files of a schema directory (schema_folder.h). */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_EXPORT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_EXPORT_H

#include "node/cli/backend/schema_folder.h"

/* Writes all of `stored` to `directory`, and counts the types and actions whose definitions have changed. A file that
 * already has an equal content keeps its formatting. A check goes to TYPE.lua if that file exists, and otherwise to
 * TYPE.json. Returns 0, GS_EIO or GS_EINVAL. If two actions have different libraries of the same name, nothing is
 * written. */
int gs_schema_export(const char *directory, const struct gs_schema_folder *stored, uint32_t *ret_written,
                     struct gs_problem *problem);

#endif
