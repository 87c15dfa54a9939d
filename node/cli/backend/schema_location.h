/* Maps the errors that a node reports to files and lines of a schema directory (schema_folder.h). */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_LOCATION_H
#define GS_NODE_CLI_BACKEND_SCHEMA_LOCATION_H

#include "node/cli/backend/schema_folder.h"

struct gs_lua_location {
    char path[PATH_MAX];
    unsigned long line;
    const char *message; /* points into the detail */
};

/* Parses a problem's detail that begins with `line 3: `, `library "NAME", line 3: ` or `the check of "TYPE" failed:
 * line 3: `. `file` is the type or action whose code failed, and `directory` may be "". Returns false if the detail
 * names no line. */
bool gs_schema_locate_lua(const char *directory, const struct gs_schema_file *file, const char *detail,
                          struct gs_lua_location *ret_location);

/* Returns the line of the member of a JSON file that `pointer` names, or else that of its closest parent, or else 0. */
unsigned long gs_schema_locate_member(const char *path, struct gs_slice pointer);

#endif
