/* Converts states to table rows. It selects the columns, and formats values so that neither a spreadsheet nor a later
 * import changes them.
 *
 * A map gets a column for each member ("stats.wins"). A map with more than 100 different members is written as JSON in
 * one cell. A field with mixed types, or with a value that import would misread, gets the suffix ":json" and has JSON
 * in all of its cells. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_EXPORT_COLUMNS_H
#define GS_NODE_CLI_IMPORT_EXPORT_EXPORT_COLUMNS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_export_column {
    char *pointer;                 /* the JSON Pointer of the column's field; owned */
    uint32_t kinds;                /* a bit set of the kinds of values seen */
    bool has_other_numbers;        /* the column has a number that cannot be a spreadsheet's numeric form of a date */
    uint64_t texts, answers;       /* the numbers of texts, and of those that may be booleans, such as "no" */
    bool has_no, has_clear_answer; /* one of these means false, and one is true or a word, unlike "F" */
    uint32_t parts;                /* for a top-level field, the number of nested members that have columns */
    bool is_used;                  /* at least one row has a value in this column */
    bool is_whole;                 /* the field is a map with too many members for columns, and is written as JSON */
};

struct gs_export_columns {
    struct gs_export_column *columns; /* owned; gs_export_columns_settle puts them in output order */
    uint32_t count, capacity;
    const struct gs_export_style *style; /* the output format; borrowed */
    uint32_t hint;                       /* the likely index of the next column that is looked up */
    struct gs_slice *cells;              /* owned; the cells of the row being written */
};

struct gs_export_style {
    char separator;
    char mark; /* the decimal separator */
    const char *id;
    bool is_for_excel;
};

/* Adds the table columns that are needed to export one aggregate's `state`, a canonical MessagePack map. */
void gs_export_columns_see(struct gs_export_columns *columns, const struct gs_export_style *style,
                           struct gs_slice state);
/* Finalizes the columns after all states were added. */
void gs_export_columns_settle(struct gs_export_columns *columns);
void gs_export_write_header(const struct gs_export_columns *columns, const struct gs_export_style *style,
                            struct gs_buffer *out);
/* Appends the row of one aggregate. */
void gs_export_write_row(struct gs_export_columns *columns, const struct gs_export_style *style, struct gs_slice id,
                         struct gs_slice state, struct gs_buffer *out);
void gs_export_columns_close(struct gs_export_columns *columns);

#endif
