/* Finds the tables that a folder's code names, and the two misuses that depend on a table's file: a lookup by id where
 * the ids are only positions, and a condition on a column of 0 and 1. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TABLE_CODE_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TABLE_CODE_H

#include "node/cli/backend/schema_folder.h"

/* Zero-initialize the struct, and close its arena. */
struct gs_table_code {
    struct gs_arena arena;
    struct gs_table_place *calls, *conditions;
    struct gs_table_source *sources;
    bool computes_names; /* some use of ctx.data does not show which table it reads */
};

/* Reads the folder's actions and their libraries, which must outlive `code`. */
void gs_table_code_read(const struct gs_schema_folder *folder, struct gs_table_code *code);
/* True if the code has the call data("NAME"). */
bool gs_table_code_names(const struct gs_table_code *code, const char *name);
/* Adds the misuses of a table from a file to the folder's `errors`. */
void gs_table_code_check(const struct gs_table_code *code, const struct gs_schema_table *table,
                         struct gs_schema_folder *folder);

#endif
