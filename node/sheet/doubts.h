/* Finds the columns whose inferred type is probably not the intended one: booleans or numbers that other cells turn
 * into text, and lists that look like fractions. Such a column has two readings, so the user must declare its type. */
#ifndef GS_NODE_SHEET_DOUBTS_H
#define GS_NODE_SHEET_DOUBTS_H

#include "node/sheet/column.h"

/* What the cells of one column have shown. Zero-initialize the struct. */
struct gs_sheet_doubts {
    uint64_t booleans;     /* the cells that a boolean column accepts */
    uint64_t placeholders; /* the cells that repeat the first one that is no number, or are words such as TBD */
    uint64_t leading;      /* the cells before the first number */
    uint64_t zeros, ones;
    uint64_t comments; /* the cells that begin as a comment does */
    bool has_switch;   /* TRUE, FALSE, or a spreadsheet's FALSE in another language */
    bool has_yes;
    bool has_word_for_no; /* unlike the letters N and F, which have other meanings too */
    bool has_fraction;    /* a number with a comma that is no list */
    struct gs_sheet_example no, not_switch, not_boolean, list, comment;
};

struct gs_sheet_doubt {
    const struct gs_sheet_example *cell; /* NULL if there is no doubt */
    const char *text;                    /* a sentence without the cell, which is its subject */
    enum gs_sheet_kind other;            /* the type that resolves the doubt as text does, or GS_SHEET_ANY */
};

/* Adds a cell, directly after gs_sheet_column_see. `separator` is that of the file. */
void gs_sheet_doubts_see(struct gs_sheet_doubts *doubts, const struct gs_sheet_column *column,
                         const struct gs_sheet_cell *cell, char separator, uint64_t line);
/* The column's type must have been decided. If it `may_have_comments`, it is the first one, and is not declared as
 * text by an option or a suffix. */
struct gs_sheet_doubt gs_sheet_doubts_find(const struct gs_sheet_doubts *doubts, const struct gs_sheet_column *column,
                                           bool may_have_comments);
/* True if a number with a decimal comma could also be two ids, as 1001,1002 could. */
bool gs_sheet_may_be_list(struct gs_slice text, char separator);

#endif
