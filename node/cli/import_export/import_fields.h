/* Maps the columns of a sheet to the fields of a type, and converts cells to operations. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_FIELDS_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_FIELDS_H

#include "node/cli/import_export/import_warnings.h"
#include "node/sheet/doubts.h"
#include "node/sheet/sheet.h"

#include <globalstate/schema.h>

/* The suffix of a column whose cells are JSON. export-state uses it for values of mixed types. */
#define GS_IMPORT_JSON ":json"

/* The only field that export-state writes for an aggregate without fields; import then creates an empty one. */
#define GS_IMPORT_EMPTY "gs.empty"

/* The fields in which export-state writes an aggregate's used `once` names, undeclared field types and expiry time. */
#define GS_IMPORT_NAMES "gs.usedNames"
#define GS_IMPORT_TYPES "gs.types"
#define GS_IMPORT_EXPIRY "gs.expiresAt"

/* The user's column options. "Gold=/stats/gold" maps a column to a field, and "Notes=" omits a column. */
struct gs_import_column_options {
    const struct gs_schema *names; /* the field names found in existing aggregates, without types; or NULL */
    const char *const *columns;
    uint32_t column_count;
    const char *const *texts; /* names of columns that are imported exactly as they are written */
    uint32_t text_count;
    const char *const *numbers; /* names of columns whose cells, or the elements of whose lists, are numbers */
    uint32_t number_count;
    struct gs_sheet_locale said;
    const char *home; /* the name of the column with the home regions, or NULL */
};

struct gs_import_field {
    struct gs_sheet_column column;
    struct gs_sheet_doubts doubts;
    struct gs_buffer pointer; /* the field's NUL-terminated JSON Pointer; empty if the column is omitted */
    struct gs_buffer source;  /* the JSON Pointer derived from the column's name, before the user's mapping */
    struct gs_import_warnings warnings;
    struct gs_buffer op;    /* the start of the column's operation as JSON text, up to the cell's value */
    struct gs_buffer alike; /* a schema field with almost the same name as the JSON key; NUL-terminated */
    const char *left_out;   /* the reason why the column is omitted */
    const char *type;       /* the field's type in the schema, or NULL if it is not declared */
    bool has_names;         /* the column lists used `once` names (GS_IMPORT_NAMES) */
    bool is_notation;       /* the column has those names, GS_IMPORT_TYPES or GS_IMPORT_EXPIRY */
    bool takes_null;
    bool overlaps;      /* another column has this field, a map above it, or a field below it */
    bool shows_list;    /* the field is a multi-value register: read as an array, written as one value */
    uint64_t null_line; /* the first line with \N that no option declares as empty, or 0 */
    uint32_t twin;      /* the 1-based number of an earlier column that maps to this field under another name, or 0 */
};

struct gs_import_fields {
    struct gs_import_field *fields; /* one for each column of the sheet */
    uint32_t count, capacity;
    bool has_gaps;                  /* some cell may be empty */
    const struct gs_schema *schema; /* the schema of the imported type, or NULL; borrowed */
};

/* Adds a field for each new column of the sheet. `schema` may be NULL. Returns 0 or GS_EINVAL with the reason in
 * `problem->detail`. */
int gs_import_fields_follow(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_schema *schema, const struct gs_import_column_options *wishes,
                            struct gs_problem *problem);
void gs_import_fields_see(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                          const struct gs_sheet_row *row);
/* Returns GS_EINVAL if the first rows have words above all columns of numbers, so that they may describe the columns.
 * Call it before gs_import_fields_decide. */
int gs_import_fields_check_descriptions(const struct gs_import_fields *fields, const struct gs_sheet *sheet,
                                        struct gs_problem *problem);
/* Determines each column's type after all rows were examined. Returns GS_EINVAL if a column is ambiguous. */
int gs_import_fields_decide(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_import_column_options *wishes, struct gs_problem *problem);
/* Converts a spreadsheet row to operations, and appends them to `out` as the elements of a JSON array, without its
 * brackets. `ret_count` receives their number, which is 0 if every cell is empty. After GS_EINVAL, `problem` has the
 * column and the reason. */
int gs_import_fields_write(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                           const struct gs_sheet_row *row, struct gs_buffer *out, uint32_t *ret_count,
                           struct gs_problem *problem);
/* Appends an `unset` for each empty cell in the same way. A member that a JSON object lacks is no cell. */
void gs_import_fields_write_unsets(const struct gs_import_fields *fields, const struct gs_sheet *sheet,
                                   const struct gs_sheet_row *row, struct gs_buffer *out);
/* If the row lists `once` names that were already used, appends them to `out` as a JSON array. If the user maps a
 * column to a different field, the column's `once` names move to that field too. Returns 0 or GS_EINVAL with the reason
 * in `problem`. */
int gs_import_fields_write_names(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                                 struct gs_buffer *out, struct gs_problem *problem);
/* Appends the pointer under which the file's field at `path` is imported. */
void gs_import_fields_map_path(const struct gs_import_fields *fields, struct gs_slice path, struct gs_buffer *out);
void gs_import_fields_close(struct gs_import_fields *fields);

/* Converts a column's name to a JSON Pointer. A pointer is unchanged, "stats.wins" becomes /stats/wins, and any other
 * name is one field. With `is_exact`, the name is a JSON key and is always one field. */
void gs_import_pointer(const char *name, bool is_exact, struct gs_buffer *out);

/* Returns true if a column's name suggests that it holds dates. */
bool gs_import_names_days(const char *name);

#endif
