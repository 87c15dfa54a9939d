/* Splits text into rows and cells: RFC 4180 with any separator, any line ends, line breaks within quotes.
 *
 * A quote that is never closed, or that is closed in the middle of a cell, spoils one line, not the rest of the file:
 * reading goes on with the line after the one on which the row began. */
#ifndef GS_NODE_SHEET_SPLIT_H
#define GS_NODE_SHEET_SPLIT_H

#include "node/sheet/row.h"
#include "node/sheet/text.h"

enum gs_sheet_dialect {
    GS_SHEET_QUOTED, /* Standard CSV, in which cells may be quoted (RFC 4180). */
    GS_SHEET_PLAIN,  /* a quote is an ordinary character, as in the TSV of Google Sheets */
    /* Quotes are ordinary characters, and backslashes start escapes, as in PostgreSQL's and MySQL's text formats. */
    GS_SHEET_DATABASE
};

struct gs_sheet_splitter {
    struct gs_sheet_text *text; /* The input text; borrowed. */
    uint8_t separator;
    uint64_t line;       /* The 1-based line number of the read position. */
    const char *nothing; /* a word that stands for an empty cell, or NULL; borrowed */
    struct gs_sheet_cell *cells;
    uint32_t capacity;
    enum gs_sheet_dialect dialect;
    bool has_null; /* Some cell was \N, which means NULL in a database export. */
    /* The first line that seems to have a backslash escape of a database export, or 0 if there is none. */
    uint64_t escape_line;
};

/* Reads the next row. Returns 1, 0 at the end or GS_EIO. An empty line is a row without cells. */
int gs_sheet_split(struct gs_sheet_splitter *splitter, struct gs_sheet_row *ret_row);
void gs_sheet_splitter_close(struct gs_sheet_splitter *splitter);

/* Removes surrounding whitespace, including no-break spaces. */
struct gs_slice gs_sheet_trim(struct gs_slice text);

#endif
