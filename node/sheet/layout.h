/* Recognizes the rows that only structure a sheet for its readers: dividers, comments and headings. */
#ifndef GS_NODE_SHEET_LAYOUT_H
#define GS_NODE_SHEET_LAYOUT_H

#include "node/sheet/sheet.h"

/* Compares a cell with a name, and ignores case. */
bool gs_sheet_is_name(struct gs_slice cell, const char *name);
/* Returns the index of the first cell that is not empty, or the number of cells. */
uint32_t gs_sheet_first_filled(const struct gs_sheet_row *row);
uint32_t gs_sheet_count_filled(const struct gs_sheet_row *row);

/* True if the text begins with "#" or "//", and is no formula error. It may still be a value, such as "#general". */
bool gs_sheet_may_be_comment(struct gs_slice text);
/* True if the text begins with "# ", "##" or "//". */
bool gs_sheet_begins_comment(struct gs_slice text);
/* True for a line that was drawn with characters, such as "-----+------" or "|:---|---:|". */
bool gs_sheet_is_ruled(const struct gs_sheet_row *row);

/* True if a row below the header is a comment, and cannot be data. The row must not be empty. */
bool gs_sheet_is_comment(const struct gs_sheet *sheet, const struct gs_sheet_row *row);
/* The same for a heading, which has one cell, such as "Rare weapons" in the place of an id, or "== Weapons ==". */
bool gs_sheet_is_heading(const struct gs_sheet *sheet, const struct gs_sheet_row *row);

/* Finds a row that may be layout or data: a total, an average, or a heading or empty row with unticked checkboxes.
 * Zero-initialize the struct. */
struct gs_sheet_strays {
    uint64_t found;           /* the line of such a row, or 0 */
    uint64_t line;            /* of the first row that is suspect by itself */
    uint64_t capital, sparse; /* of the first that is so if no other key has a capital, or no other row a gap */
    bool has_rows, has_capitals, has_gaps; /* of the other rows */
};

void gs_sheet_strays_see(struct gs_sheet_strays *strays, const struct gs_sheet *sheet, const struct gs_sheet_row *row);

#endif
