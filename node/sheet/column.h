/* What the cells of a column are. A cell alone often does not say it ("1,234", "01/02/2026", "007"), the whole column
 * mostly does: first every cell is seen, then it is decided, then every cell is written as JSON. Where the column does
 * not tell either, the decision fails and names what to ask a person for. */
#ifndef GS_NODE_SHEET_COLUMN_H
#define GS_NODE_SHEET_COLUMN_H

#include "node/sheet/row.h"

#include <stdbool.h>

enum gs_sheet_kind {
    GS_SHEET_ANY, /* nobody says: the cells decide */
    GS_SHEET_TEXT,
    GS_SHEET_DATE, /* a text: 2026-01-31 */
    GS_SHEET_INTEGER,
    GS_SHEET_NUMBER,
    GS_SHEET_SWITCH, /* true or false */
    GS_SHEET_LIST,   /* an array of JSON, or texts with one kind of separator between */
    GS_SHEET_VALUE   /* JSON as it is */
};

/* A cell that has shown something. */
struct gs_sheet_sight {
    uint64_t line; /* 0: there was none */
    char text[40];
};

struct gs_sheet_column {
    enum gs_sheet_kind kind; /* what is wanted; then what was decided */
    bool is_literal;         /* a text as it stands: dates and numbers in it are left alone */
    bool is_likely;          /* the kind that is wanted is what others have: cells in which it is exact may say else */
    bool has_numbers;        /* a person has said that the cells, or the elements of lists, are numbers */
    bool is_guessed;         /* decided by the cells alone */
    uint64_t filled;         /* cells with something in them */
    uint64_t exact;          /* of these, values of JSON and texts behind an apostrophe: they need no decision */
    uint64_t numbers, codes, dates, switches, values;
    uint64_t short_dates;        /* 31.01.26 */
    bool has_spelled_date;       /* one that is not written as 2026-01-31 */
    uint64_t phones;             /* 612 345 678, all with blanks */
    uint64_t addresses;          /* of `numbers`: 192.168.100.200, +4915112345678 */
    uint64_t serials;            /* 46053: what a spreadsheet has for a day of our time */
    uint64_t long_numbers;       /* of more digits than a spreadsheet keeps, which is 15 */
    uint64_t rounded;            /* of these, with nothing but zeros behind the 15th */
    struct gs_sheet_sight null;  /* a word that databases write for nothing; not counted above */
    struct gs_sheet_sight first; /* of all */
    enum gs_sheet_cell_kind first_kind;
    struct gs_sheet_sight marks[2];  /* numbers that have a decimal point; a decimal comma */
    struct gs_sheet_sight any_mark;  /* one that may have either: 1,234 */
    bool has_grouped[2];             /* numbers that have a mark for thousands, too: 1,234.5; 1.234,5 */
    bool has_whole[2];               /* such, and whole only if this is the decimal mark */
    struct gs_sheet_sight orders[2]; /* dates whose day is first; whose month is */
    struct gs_sheet_sight any_order; /* 01/02/2026 */
    struct gs_sheet_sight dots;      /* 01.02.2026 */
    struct gs_sheet_sight short_date;
    struct gs_sheet_sight odd;       /* the first that is no number */
    struct gs_sheet_sight zero;      /* a fraction that ends in a zero, which the number loses: 1.10 */
    struct gs_sheet_sight respelled; /* a number with an exponent or with marks between thousands */
    struct gs_sheet_sight triples;   /* 101,205,310, which may be a list */
    bool has_thousands;              /* a number with commas that is unlike such a list: 1,205,310 */
    char currency[8];                /* the first sign of one, which is left out */
    char mark;                       /* decided: '.' or ',' */
    int order;                       /* decided: enum gs_spelled_order */
};

/* What a person has said of the whole file: '.' or ',', an enum gs_spelled_order; 0 and -1 if nothing. */
struct gs_sheet_said {
    char mark;
    int order;
    /* What some column shows: a point or comma, the day or the month first. It decides for those that do not tell by
     * themselves, because one program has mostly written them all. */
    bool shows_mark[2];
    bool shows_order[2];
    bool has_mark[2]; /* some number has it: too little to decide by, enough to doubt the other one */
};

/* Takes a cell into account. */
void gs_sheet_column_see(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line);
/* Adds to `said` what a column, all of which was seen, shows of the file. */
void gs_sheet_column_tell(const struct gs_sheet_column *column, struct gs_sheet_said *said);
/* Decides. GS_EINVAL if the cells do not tell, with the question in `problem->detail`. */
int gs_sheet_column_decide(struct gs_sheet_column *column, struct gs_sheet_said said, struct gs_problem *problem);
/* True for a cell that says nothing here: "NULL" where numbers are. */
bool gs_sheet_column_is_nothing(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell);
/* True for a cell that sets its field. Quoted blanks do so only in a column of texts. */
bool gs_sheet_column_has_value(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell);
/* Appends a cell that has a value, as JSON. GS_EINVAL with what is wrong with it in `problem->detail`; `out` may then
 * hold part of it. */
int gs_sheet_column_write(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                          struct gs_problem *problem);
/* True for a number that a spreadsheet may have written for a day of our time: 46053. */
bool gs_sheet_is_serial(struct gs_slice text);
/* "whole numbers", for people. */
const char *gs_sheet_kind_name(enum gs_sheet_kind kind);

#endif
