/* Which column of a sheet is which field of a type, and how its cells become operations. */
#ifndef GS_NODE_CLI_IMPORT_FIELDS_H
#define GS_NODE_CLI_IMPORT_FIELDS_H

#include "node/cli/import_warnings.h"
#include "node/sheet/column.h"
#include "node/sheet/sheet.h"

#include <globalstate/schema.h>

/* Stands behind a column's name if its cells are JSON: export-state does so where they are of several kinds. */
#define GS_IMPORT_JSON ":json"

/* The only field that export-state writes for an aggregate without fields; import then creates an empty one. */
#define GS_IMPORT_EMPTY "gs.empty"

/* The field in which export-state lists the used `once` names of an aggregate. */
#define GS_IMPORT_NAMES "gs.usedNames"

/* What a person has said of columns: "Gold=/stats/gold", "Notes=" to leave it out. */
struct gs_import_wishes {
    const struct gs_schema *names; /* of fields that some aggregates have, whatever they are; or NULL */
    const char *const *columns;
    uint32_t column_count;
    const char *const *texts; /* names of columns that are text as they stand */
    uint32_t text_count;
    const char *const *numbers; /* names of columns whose cells, or the elements of whose lists, are numbers */
    uint32_t number_count;
    struct gs_sheet_said said;
};

struct gs_import_field {
    struct gs_sheet_column column;
    struct gs_buffer pointer; /* of the field, with a NUL; empty: the column is left out */
    struct gs_buffer source;  /* the pointer that the name of the column stands for, before any mapping */
    struct gs_import_warnings warnings;
    struct gs_buffer op;    /* the operation up to its value */
    struct gs_buffer alike; /* with a NUL: a field of the schema that a JSON name differs from only in spelling */
    const char *left_out;   /* why */
    const char *type;       /* by the schema; NULL: it says nothing of the field */
    bool has_names;         /* the column is GS_IMPORT_NAMES */
    bool takes_null;
    bool shows_list; /* an mvregister: shows an array of what was written, and is written without it */
    uint32_t twin;   /* number, from 1 on, of an earlier column that is the same field by its other name; or 0 */
};

struct gs_import_fields {
    struct gs_import_field *fields; /* one a column of the sheet */
    uint32_t count;
    const struct gs_schema *schema; /* borrowed; may be NULL */
};

/* Makes fields for the columns that the sheet has by now and `fields` has not. `schema` may be NULL. GS_ENOMEM;
 * GS_EINVAL with the reason in `problem->detail`. */
int gs_import_fields_follow(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_schema *schema, const struct gs_import_wishes *wishes,
                            struct gs_problem *problem);
void gs_import_fields_see(struct gs_import_fields *fields, const struct gs_sheet_row *row);
/* When all rows were seen. GS_EINVAL: a column does not tell what it is. */
int gs_import_fields_decide(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_import_wishes *wishes, struct gs_problem *problem);
/* Appends the operations of a row, without brackets. `ret_count`: how many; none if every cell is empty. GS_EINVAL with
 * the column and the reason. */
int gs_import_fields_write(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                           const struct gs_sheet_row *row, struct gs_buffer *out, uint32_t *ret_count,
                           struct gs_problem *problem);
/* Appends the event member "usedNames" after a comma, if the row has names. The names of a field follow its column to
 * the field that the column is mapped to. GS_EINVAL with the reason; GS_ENOMEM. */
int gs_import_fields_write_names(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                                 struct gs_buffer *out, struct gs_problem *problem);
void gs_import_fields_close(struct gs_import_fields *fields);

/* The field that a column's name stands for, as a JSON Pointer: a pointer as it is; "stats.wins" is /stats/wins; others
 * are a field's name. `is_exact`: it is a name of JSON, which is nothing else. */
void gs_import_pointer(const char *name, bool is_exact, struct gs_buffer *out);

/* True if a column's name says that it holds days. */
bool gs_import_names_days(const char *name);

#endif
