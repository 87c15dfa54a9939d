/* Reads a table row by row: CSV with any separator, TSV, JSON Lines or a JSON array. Memory use depends on the longest
 * row.
 *
 * The header (header.h) also determines the separator. Empty rows, repeated headers and the rows of layout.h are
 * skipped. */
#ifndef GS_NODE_SHEET_SHEET_H
#define GS_NODE_SHEET_SHEET_H

#include "node/sheet/column.h"
#include "node/sheet/objects.h"
#include "node/sheet/split.h"

struct gs_sheet_options {
    const char *id;       /* The name of the column that has the ids. */
    const char *encoding; /* The encoding of a file without a byte-order mark, or NULL for UTF-8; borrowed. */
    char separator;       /* 0 detects the separator. */
    const char *empty;    /* a word that stands for an empty cell, or NULL; borrowed until the sheet is closed */
    enum gs_sheet_dialect dialect;
    bool is_json;  /* Otherwise, the content decides. */
    bool is_table; /* The ids may be missing, and the name of their column may end with a type. */
};

struct gs_sheet {
    struct gs_sheet_source source;
    bool is_json;
    bool is_array;             /* the file is one JSON array */
    bool lacks_ids;            /* The table has no id column. */
    char separator;            /* The CSV separator. */
    uint64_t header_line;      /* The line of the CSV header, or of its lower row if it has two. */
    uint64_t types_line;       /* The line of the row of types, or 0. */
    uint64_t last_header_line; /* The last line of names, types or descriptions. */
    uint64_t skipped_line;     /* The first line that was skipped as a heading or a row of descriptions, or 0. */
    uint64_t lost_line;  /* The first line that was skipped as a divider, but may be data, such as "-,-,-"; or 0. */
    const char *empty;   /* A word that stands for an empty cell, or NULL; borrowed. */
    bool is_over;        /* Reading has ended because a second table begins in the file. */
    bool repeats_header; /* The last row was the header again, so the next may be its types. */
    char **names;        /* The owned column names, "" if unnamed. For JSON, these are the names read so far. */
    struct gs_sheet_type *types; /* For each CSV column, what the row of types declares; owned. */
    uint32_t count;
    uint32_t first, named; /* The index of the first CSV column that has a name, and the number of such columns. */
    uint32_t id;           /* The index of the column that has the ids, or UINT32_MAX for CSV without ids. */
    uint32_t width;        /* The maximum number of cells in a CSV row, including trailing empty ones. */

    struct gs_sheet_text text;
    struct gs_sheet_splitter splitter;
    struct gs_sheet_objects objects;
    struct gs_sheet_cell *cells; /* The cells of a JSON row, in the order of `names`. */
    uint32_t capacity;
    struct gs_buffer json; /* The storage for the text of `cells`. */
};

/* Whether the name of a file says that it is JSON, or JSON Lines. */
bool gs_sheet_has_json_name(const char *path);
/* Opens a sheet at its first row. `source` is copied, but its context is borrowed. On failure, returns GS_EIO,
 * GS_EUTF8, GS_ETOOBIG or GS_EINVAL, with the cause and a remedy in `problem->detail`. */
int gs_sheet_open(struct gs_sheet *sheet, const struct gs_sheet_source *source, const struct gs_sheet_options *options,
                  struct gs_problem *problem);
void gs_sheet_close(struct gs_sheet *sheet);
/* Reads the next nonempty row, which has either cells in the order of `names` or a problem. Returns 1, 0 at the end, or
 * GS_EIO. */
int gs_sheet_next(struct gs_sheet *sheet, struct gs_sheet_row *ret_row);
/* Restarts reading at the sheet's first row. */
int gs_sheet_rewind(struct gs_sheet *sheet);
/* Bytes of the file that were read, for a progress bar. */
uint64_t gs_sheet_position(const struct gs_sheet *sheet);

#endif
