/* Lists the files of a schema directory (schema_folder.h), and decides from its path what each one is for. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_WALK_H
#define GS_NODE_CLI_BACKEND_SCHEMA_WALK_H

#include "node/cli/backend/schema_folder.h"

enum gs_file_role {
    GS_ROLE_SOURCE,    /* a .json, .lua or .csv file in its place */
    GS_ROLE_MISPLACED, /* probably meant as a source, but not read */
    GS_ROLE_FOREIGN    /* such as README.md */
};

struct gs_walked_file {
    enum gs_file_role role;
    enum gs_file_kind kind; /* of a source */
    const char *path;       /* begins with the schema directory */
    const char *relative;   /* the end of `path`, after the schema directory */
    const char *name;       /* the end of `path`, after the directory of its kind */
    const char *reason;     /* why a misplaced file is not read */
};

/* Calls `visit` for each file, in the order of their names, except for hidden files and those of editors. The walk
 * leaves out the rest of the unrelated directories after GS_SCHEMA_STRAYS_MAX of their entries, and reports that as a
 * misplaced file. Returns 0, GS_EIO, or the first other result of `visit`. `problem` may be NULL. */
enum { GS_SCHEMA_STRAYS_MAX = 200 };
int gs_schema_walk(const char *directory, int (*visit)(void *context, const struct gs_walked_file *file), void *context,
                   struct gs_problem *problem);

#endif
