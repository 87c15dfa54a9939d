/* Collects warnings about what an import may have misread in one column: cells that were changed by conversion to a
 * guessed type, and keys that almost match a schema field. It compares input with output, so it covers every notation
 * that the parser accepts. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_WARNINGS_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_WARNINGS_H

#include "node/sheet/column.h"

#include <globalstate/schema.h>

/* The warnings about one imported column. Zero-initialize the struct. */
struct gs_import_warnings {
    uint64_t rewritten;       /* the number of cells that were changed by conversion to a guessed type */
    struct gs_buffer example; /* describes the first cell that a conversion changed */
    struct gs_buffer keys;    /* the warnings about keys that almost match a schema field, each followed by a NUL */
    struct gs_buffer missed;  /* one byte for each field of the schema: 1 if a key has almost matched it */
    bool has_checked_path;
};

/* Returns true if two names differ at most in case and in spaces, underscores and hyphens: "Max Level" and
 * "maxLevel". */
bool gs_import_is_alike(struct gs_slice a, struct gs_slice b);

/* Records a warning if the column's type was guessed and the imported value, `json`, differs from the cell's text. */
void gs_import_warnings_see_value(struct gs_import_warnings *warnings, const struct gs_sheet_column *column,
                                  const struct gs_sheet_cell *cell, struct gs_slice json, uint64_t line);
/* Records a warning for each name that almost matches a field of `schema`, which may be NULL. It checks the column's
 * JSON Pointer, and the keys of the cell's value `json` at any depth. */
void gs_import_warnings_see_keys(struct gs_import_warnings *warnings, const struct gs_schema *schema,
                                 struct gs_slice pointer, struct gs_slice json);
/* Prints the warnings to stderr. */
void gs_import_warnings_print(const struct gs_import_warnings *warnings, const char *column);
void gs_import_warnings_close(struct gs_import_warnings *warnings);

#endif
