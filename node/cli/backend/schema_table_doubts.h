/* Finds the columns of a CSV table whose inferred type is probably not the intended one: booleans or numbers that other
 * cells have turned into text, and lists that were read as fractions. A declared type removes the doubt. In a table
 * without ids, it also finds the column that was probably meant as the key. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TABLE_DOUBTS_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TABLE_DOUBTS_H

#include "node/cli/backend/schema_folder.h"
#include "node/sheet/column.h"

/* What the cells of one column have shown. Zero-initialize the struct. */
struct gs_table_doubts {
    uint64_t booleans;     /* the cells that `:boolean` accepts */
    uint64_t placeholders; /* the cells that repeat the first one that is no number, or are words such as TBD */
    bool has_switch;       /* TRUE, FALSE, or a spreadsheet's FALSE in another language */
    bool has_yes;
    bool has_word_for_no; /* unlike the letters N and F, which have other meanings too */
    struct gs_sheet_example no, not_switch, not_boolean, list;
};

/* Adds a cell that has a value. The column's type must have been decided. `separator` is that of the file. */
void gs_table_doubts_see(struct gs_table_doubts *doubts, const struct gs_sheet_column *column,
                         const struct gs_sheet_cell *cell, char separator, uint64_t line);
/* Adds at most one warning about the column `name` of the file `path` to the folder's `traps`. Returns 0 or GS_ENOMEM.
 */
int gs_table_doubts_report(const struct gs_table_doubts *doubts, const struct gs_sheet_column *column, const char *path,
                           const char *name, struct gs_schema_folder *folder);
/* Sets the `key` of a complete table without ids, which borrows the name of the file's `first` column. The columns of
 * JSON are not ordered. */
void gs_table_doubts_find_key(struct gs_slice first, bool is_ordered, struct gs_schema_table *table);

#endif
