/* Infers the type of a column. One cell is often ambiguous ("1,234", "01/02/2026", "007"), but a whole column rarely
 * is. The caller first scans all cells, then decides the type, and then writes each cell as JSON. If the column is
 * ambiguous too, the decision fails with a question for the user. */
#ifndef GS_NODE_SHEET_COLUMN_H
#define GS_NODE_SHEET_COLUMN_H

#include "node/sheet/row.h"

#include <stdbool.h>

enum gs_sheet_kind {
    GS_SHEET_ANY, /* The type is unspecified, and is inferred from the cells. */
    GS_SHEET_TEXT,
    GS_SHEET_DATE, /* A date, written as a string such as "2026-01-31". */
    GS_SHEET_INTEGER,
    GS_SHEET_NUMBER,
    GS_SHEET_SWITCH, /* true or false */
    GS_SHEET_LIST,   /* A JSON array, or strings with one kind of separator. */
    GS_SHEET_VALUE   /* Any JSON value, which is used unchanged. */
};

/* A type that a header declares. */
struct gs_sheet_type {
    enum gs_sheet_kind kind;
    enum gs_sheet_kind element; /* The type of a list's elements. */
};

/* An example cell that is evidence for a format. */
struct gs_sheet_example {
    uint64_t line; /* The cell's line, or 0 if no such cell was found. */
    char text[40];
};

struct gs_sheet_column {
    enum gs_sheet_kind kind;    /* The requested type. gs_sheet_column_decide replaces it with the final type. */
    enum gs_sheet_kind element; /* The declared type of a list's elements. */
    bool is_literal;            /* The text is never converted to a date or a number. */
    bool is_verbatim;           /* In addition, spaces, apostrophes and the notations for null remain part of it. */
    bool is_likely;   /* `kind` is only a hint from other aggregates, which explicitly typed cells can override. */
    bool has_numbers; /* The user has declared the cells, or the list elements, to be numbers. */
    bool is_guessed;  /* The type was inferred from the cells alone. */
    uint64_t filled;  /* The number of nonempty cells. */
    uint64_t exact;   /* The number of explicitly typed cells: JSON values, and text after an apostrophe. */
    uint64_t numbers, codes, dates, switches, values;
    bool has_json;         /* Some cell is a JSON array or object other than {}, which is also an empty SQL array. */
    uint64_t short_dates;  /* The dates with two-digit years, such as 31.01.26. */
    bool has_spelled_date; /* Some date is not in the format 2026-01-31. */
    uint64_t phones;       /* The numbers that are grouped with spaces, such as 612 345 678. */
    /* How many numeric cells resemble an IP address or a phone number: 192.168.100.200, +4915112345678. */
    uint64_t addresses;
    uint64_t serials;      /* How many numeric cells may be dates in a spreadsheet's day count, such as 46053. */
    uint64_t long_numbers; /* The numbers that exceed a spreadsheet's precision of 15 digits. */
    /* How many numbers have more than 15 digits and only zeros after the 15th, as if a spreadsheet had rounded them. */
    uint64_t rounded;
    /* An example of a cell that reads "NULL". Cells with that text are not counted as values. */
    struct gs_sheet_example null;
    struct gs_sheet_example first; /* The column's first value. */
    enum gs_sheet_cell_kind first_kind;
    struct gs_sheet_example marks[2]; /* A number with a decimal point, and one with a decimal comma. */
    /* An example such as 1,234, whose comma or point may separate either decimals or thousands. */
    struct gs_sheet_example any_mark;
    bool has_grouped[2]; /* For each decimal mark, whether a number also groups thousands: 1,234.5 or 1.234,5. */
    /* Whether an ambiguous number such as 1,234 is an integer only if the decimal mark is a point [0], or only if it is
     * a comma [1]. */
    bool has_whole[2];
    struct gs_sheet_example orders[2]; /* A date with the day first, and one with the month first. */
    struct gs_sheet_example any_order; /* A date with an ambiguous order, such as 01/02/2026. */
    struct gs_sheet_example dots;      /* A date with dots, such as 01.02.2026. */
    struct gs_sheet_example short_date;
    struct gs_sheet_example odd;       /* The first cell that is not a number. */
    struct gs_sheet_example zero;      /* An example such as 1.10, whose trailing zero would be lost in a number. */
    struct gs_sheet_example respelled; /* a number with an exponent or with marks between thousands */
    struct gs_sheet_example triples;   /* An example such as 101,205,310, which may be one number or a list. */
    /* Some number with commas, such as 1,205,310, does not look like a list of three-digit numbers. */
    bool has_thousands;
    char currency[8]; /* The first currency symbol, which is omitted from the values. */
    char mark;        /* The chosen decimal mark, '.' or ','. */
    int order;        /* The chosen enum gs_spelled_order. */
};

/* The number and date conventions of the whole file, as the user specifies them. `mark` is the decimal mark, '.' or
 * ',', or 0 if unspecified. `order` is an enum gs_spelled_order, or -1 if unspecified. */
struct gs_sheet_locale {
    char mark;
    int order;
    /* The decimal marks and date orders that some column proves. They resolve ambiguous columns, because one program
     * usually wrote the whole file. */
    bool shows_mark[2];
    bool shows_order[2];
    /* Whether some number in the file has a decimal point [0] or a decimal comma [1]. This is only weak evidence of the
     * file's convention. */
    bool has_mark[2];
};

/* Gives the column a type, before it has cells. */
void gs_sheet_column_declare(struct gs_sheet_column *column, struct gs_sheet_type type);
/* Adds a cell to the column's statistics. */
void gs_sheet_column_see(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line);
/* Adds a fully scanned column's evidence about the file's locale to `locale`. */
void gs_sheet_column_infer_locale(const struct gs_sheet_column *column, struct gs_sheet_locale *locale);
/* Decides the column's type and format. Returns GS_EINVAL if they are ambiguous, with a question for the user in
 * `problem->detail`. */
int gs_sheet_column_decide(struct gs_sheet_column *column, struct gs_sheet_locale locale, struct gs_problem *problem);
/* True if the cell means "no value" in this column, as "NULL" does among numbers. */
bool gs_sheet_column_is_nothing(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell);
/* True if the cell has a value to import. A cell with only spaces in quotes has one only in a text column. */
bool gs_sheet_column_has_value(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell);
/* Appends the cell's value to `out` as JSON. The cell must have a value. Returns GS_EINVAL, with the reason in
 * `problem->detail`, if the value is invalid; `out` may then hold part of it. */
int gs_sheet_column_write(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                          struct gs_problem *problem);
/* Makes the cell the example, unless there is one already. */
void gs_sheet_example_note(struct gs_sheet_example *sight, const struct gs_sheet_cell *cell, uint64_t line);
/* True for what people and programs put where there is no number, such as "n/a", "none", "-" and "NaN". */
bool gs_sheet_is_word_for_nothing(struct gs_slice text);
/* True if the number could be a spreadsheet's serial number for a contemporary date, such as 46053. */
bool gs_sheet_is_serial(struct gs_slice text);
/* Returns the type's name for messages, such as "whole numbers". */
const char *gs_sheet_kind_name(enum gs_sheet_kind kind);

#endif
