/* Finds the header of a CSV file among its first rows.
 *
 * The header is the first row that has the name of the id column. A table may lack that column, and its header is then
 * the first row with several names. Titles, comments and descriptions may precede it. A row of types, descriptions and
 * the lower row of merged cells may follow it. A row that could also be data is never skipped; it causes an error. */
#ifndef GS_NODE_SHEET_HEADER_H
#define GS_NODE_SHEET_HEADER_H

#include "node/sheet/sheet.h"

enum { GS_SHEET_HEAD_ROWS_MAX = 200 };

/* The first rows of a file, as one separator splits them. Zero-initialize the struct, and close its arena. */
struct gs_sheet_head {
    struct gs_arena arena;
    struct gs_sheet_head_row *rows; /* without empty rows and dividers */
    uint32_t count;
    uint8_t separator;
    uint32_t header;           /* The index of the header in `rows`. */
    uint32_t id;               /* The index of the id column, or UINT32_MAX. */
    uint32_t names;            /* The number of the header's names, or 0 if there is no header. */
    uint32_t widest;           /* The largest number of cells in a row. */
    struct gs_problem problem; /* If it has a code, another row may be the header, or a row above it may be data. */
};

/* Reads the first rows, and locates the header. Returns 0, or the splitter's error. */
int gs_sheet_head_read(struct gs_sheet_head *head, struct gs_sheet_splitter *splitter,
                       const struct gs_sheet_options *options);
/* Sets the columns of `sheet`, and the lines of its header. `head` must have names. Returns 0, GS_EINVAL or
 * GS_ETOOBIG. */
int gs_sheet_head_apply(const struct gs_sheet_head *head, const struct gs_sheet_options *options,
                        struct gs_sheet *sheet, struct gs_problem *problem);

#endif
