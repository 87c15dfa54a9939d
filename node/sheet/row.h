/* A row of a sheet, and its cells. */
#ifndef GS_NODE_SHEET_ROW_H
#define GS_NODE_SHEET_ROW_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>
#include <string.h>

enum gs_sheet_cell_kind {
    GS_SHEET_EMPTY,  /* The cell is empty or has only whitespace. */
    GS_SHEET_TYPED,  /* Text from a user or spreadsheet, whose type must be inferred. */
    GS_SHEET_STRING, /* A JSON string, which remains text even if it looks like a number or date. */
    GS_SHEET_JSON    /* A JSON value other than a string, in JSON syntax. */
};

struct gs_sheet_cell {
    enum gs_sheet_cell_kind kind;
    bool is_quoted;
    struct gs_slice text;   /* UTF-8; valid until the next row is read */
    struct gs_slice padded; /* The untrimmed text of a quoted cell with surrounding spaces; otherwise empty. */
    struct gs_slice whole;  /* The CSV cell as it is written, without its quotes; empty if an option says so. */
};

struct gs_sheet_row {
    uint64_t line;               /* The 1-based line on which the row begins. */
    uint32_t count;              /* The number of cells. */
    struct gs_sheet_cell *cells; /* borrowed, valid until the next row is read */
    struct gs_problem problem;   /* If it has a code, the row is unreadable and has no cells. */
};

enum {
    GS_SHEET_ROW_BYTES_MAX = 1024 * 1024, /* The size limit of a row, which equals that of an event. */
    GS_SHEET_COLUMNS_MAX = 4096
};

/* True if the byte is one of the characters of `set`. */
static inline bool gs_sheet_is_among(uint8_t byte, const char *set) {
    return byte != 0 && strchr(set, byte) != NULL;
}

#endif
