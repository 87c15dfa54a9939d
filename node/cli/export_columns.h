/* States as rows of a table: which columns there are, and how a value is written so that neither a spreadsheet nor the
 * way back makes something else of it.
 *
 * A map becomes a column for each of its members ("stats.wins"); one of more than 100 different ones stays whole, as
 * JSON in one cell. A field that is a text here and a number there has the mark ":json" behind its name, and JSON in
 * all its cells. So has a field with a value that import would read as something else. */
#ifndef GS_NODE_CLI_EXPORT_COLUMNS_H
#define GS_NODE_CLI_EXPORT_COLUMNS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_export_column {
    char *pointer;          /* owned */
    uint32_t kinds;         /* of values that were seen */
    bool has_other_numbers; /* than those that a spreadsheet writes for days */
    uint32_t parts;         /* of a field of the root: different members below it that have columns */
    bool is_used;           /* some value has a cell here */
    bool is_whole;          /* a map with too many members for columns */
};

struct gs_export_columns {
    struct gs_export_column *columns; /* owned; in the order in which they are written after gs_export_columns_settle */
    uint32_t count, capacity;
    const struct gs_export_style *style; /* borrowed */
    uint32_t hint;                       /* where the next one is likely to be */
    struct gs_slice *cells;              /* owned: of the row that is written */
};

struct gs_export_style {
    char separator;
    char mark; /* of decimals */
    const char *id;
    bool is_for_excel;
};

/* Takes a state, a canonical map, into account. 0 or GS_ENOMEM. */
int gs_export_columns_see(struct gs_export_columns *columns, const struct gs_export_style *style,
                          struct gs_slice state);
/* To be called when all were seen. 0 or GS_ENOMEM. */
int gs_export_columns_settle(struct gs_export_columns *columns);
void gs_export_write_header(const struct gs_export_columns *columns, const struct gs_export_style *style,
                            struct gs_buffer *out);
/* GS_ENOMEM. */
int gs_export_write_row(struct gs_export_columns *columns, const struct gs_export_style *style, struct gs_slice id,
                        struct gs_slice state, struct gs_buffer *out);
void gs_export_columns_close(struct gs_export_columns *columns);

#endif
