/* Reads the field types and the expiry time that export-state adds to a row. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_NOTATIONS_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_NOTATIONS_H

#include "node/cli/import_export/import_fields.h"

/* Extends the result of gs_import_fields_write in `ops`. Returns 0, or an error with the reason in `problem`. */
int gs_import_notations_write(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                              struct gs_buffer *ops, struct gs_problem *problem);

#endif
