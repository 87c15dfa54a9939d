/* Writes definitions as the files of a schema directory (schema_folder.h). */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_EXPORT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_EXPORT_H

#include "node/cli/backend/schema_folder.h"

/* Writes all of `stored` to `directory`, and counts the types and actions whose definitions have changed. A file that
 * already has an equal content keeps its formatting. A check goes to TYPE.json, and also to TYPE.lua unless only
 * TYPE.json had one. Returns 0, GS_EIO, GS_ENOMEM or GS_EINVAL. If two actions have different libraries of the same
 * name, nothing is written. With `splits_checks`, a type that has a Lua file has its check only there. */
int gs_schema_export(const char *directory, const struct gs_schema_folder *stored, bool splits_checks,
                     uint32_t *ret_written, struct gs_problem *problem);

#endif
