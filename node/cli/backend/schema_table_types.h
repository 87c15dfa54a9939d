/* Compares the types of a table's columns with those of the table in force, on which code and stored data depend. The
 * types are those that Lua tells apart, so whole numbers and fractions have the same one. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TABLE_TYPES_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TABLE_TYPES_H

#include "node/cli/backend/schema_folder.h"

/* Prints a message for each column of `table` that has a type that it lacks in the image `before`, and for the loss of
 * the column id, and adds them to `count`. They are errors if the table is from a file, and otherwise warnings. Members
 * of maps and elements of lists count as columns. A column without values has no type. Returns 0 or GS_EFORMAT. */
int gs_schema_table_check_types(struct gs_slice before, const struct gs_schema_table *table, uint32_t *count);

#endif
