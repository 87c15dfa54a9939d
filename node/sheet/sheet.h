/* A table as people save it: CSV with any separator, TSV, JSON a line or in an array; in any encoding; with titles and
 * empty rows above and between. Reads its rows one by one; memory follows the longest row.
 *
 * The header is the first row that has a cell with the id column's name. That tells the separator, too. Where cells are
 * merged, it has two rows: the lower one has the names. Rules between rows, and headers that are repeated, are no rows.
 */
#ifndef GS_NODE_SHEET_SHEET_H
#define GS_NODE_SHEET_SHEET_H

#include "node/sheet/objects.h"
#include "node/sheet/split.h"

struct gs_sheet_options {
    const char *id;       /* name of the column that has the ids */
    const char *encoding; /* NULL: found out */
    char separator;       /* 0: found out */
    const char *empty;    /* a word that stands for an empty cell, or NULL; borrowed until the sheet is closed */
    enum gs_sheet_dialect dialect;
};

struct gs_sheet {
    struct gs_sheet_source source;
    struct gs_sheet_encoding encoding;
    bool is_json;
    char separator;       /* of CSV */
    uint64_t header_line; /* of CSV; of the lower one, if the header has two rows */
    const char *empty;    /* borrowed, or NULL */
    bool is_over;         /* another table follows, which is not read */
    char **names;         /* of the columns, owned; "" for one without. JSON: those that were met so far */
    uint32_t count;
    uint32_t id;    /* number of the id's column */
    uint32_t width; /* of CSV: cells that a row may have, empty ones at its end too */

    struct gs_sheet_text text;
    struct gs_sheet_splitter splitter;
    struct gs_sheet_objects objects;
    struct gs_sheet_cell *cells; /* of a JSON row, in the order of `names` */
    uint32_t capacity;
    struct gs_buffer json; /* their texts */
    uint64_t empty_rows;   /* passed since the beginning */
};

/* Opens a sheet at its first row. `source` is copied, its context borrowed. GS_EIO, GS_ENOMEM, GS_EINVAL; what is
 * wrong, and what to do, is in `problem->detail`. */
int gs_sheet_open(struct gs_sheet *sheet, const struct gs_sheet_source *source, const struct gs_sheet_options *options,
                  struct gs_problem *problem);
void gs_sheet_close(struct gs_sheet *sheet);
/* The next row that has anything in it: 1; 0 at the end; GS_EIO, GS_ENOMEM. Its cells are those of `names`, or it has a
 * problem. */
int gs_sheet_next(struct gs_sheet *sheet, struct gs_sheet_row *ret_row);
/* Back to the first row. */
int gs_sheet_rewind(struct gs_sheet *sheet);
/* Bytes of the file that were read, for a progress bar. */
uint64_t gs_sheet_position(const struct gs_sheet *sheet);

#endif
