/* Finds the column that was probably meant as the key of a table without ids. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TABLE_KEY_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TABLE_KEY_H

#include "node/cli/backend/schema_folder.h"

/* Sets the `key` of a complete table without ids, which borrows the name of the file's `first` column. The columns of
 * JSON are not ordered. */
void gs_schema_table_find_key(struct gs_slice first, bool is_ordered, struct gs_schema_table *table);

#endif
