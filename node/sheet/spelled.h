/* Values as people and spreadsheets spell them: numbers with either decimal mark and thousands in groups, dates in any
 * order, words for true and false. What a spelling means may depend on where it was written: "1,234" and "01/02/2026"
 * are two things. So a reader says which it takes, and tries both to see whether it matters. */
#ifndef GS_NODE_SHEET_SPELLED_H
#define GS_NODE_SHEET_SPELLED_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

enum { GS_SPELLED_MAX = 64 /* bytes of a number or date as JSON writes it, with the NUL */ };

struct gs_spelled_number {
    char text[GS_SPELLED_MAX]; /* as JSON has it: "-1234.5" */
    bool is_whole;             /* no fraction but zeros, which `text` does not have */
    bool is_coded;             /* zeros in front, as codes have them: 007 */
    bool is_cut;               /* a spreadsheet has left digits out: 1.23E+15 */
    bool is_percent;
    bool has_bare_exponent; /* 1234e5, which is more often a code than a number */
    char currency[8];       /* the sign that stood beside it, or "" */
};

/* Reads a number whose decimal mark is `mark`, '.' or ','. The other one, blanks or apostrophes may stand between
 * thousands. False if the text is no such number. */
bool gs_spelled_number_read(struct gs_slice text, char mark, struct gs_spelled_number *ret_number);

/* Order of day and month where both are numbers and the year comes last. */
enum gs_spelled_order { GS_DAY_FIRST, GS_MONTH_FIRST };

/* Reads a date, with a time or without, into "2026-01-31" or "2026-01-31T12:30:00". Years have four digits. False if
 * the text is none. */
bool gs_spelled_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]);

/* The same of "31.01.26", "1/31/26", "31-Jan-26": with a year of two digits, which is one from 1930 to 2029, as
 * spreadsheets have it. */
bool gs_spelled_short_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]);

/* What spreadsheets write for true and false in their languages. */
bool gs_spelled_switch_read(struct gs_slice text, bool *ret_on);
/* The same, and what people type: yes, no, on, off, t, f, 1, 0, x. */
bool gs_spelled_answer_read(struct gs_slice text, bool *ret_on);

/* "#REF!", "#N/A", "#NV": a formula that failed. */
bool gs_spelled_is_failure(struct gs_slice text);

/* "NULL" and "null": what databases write for nothing, and what may be a text. */
bool gs_spelled_is_null(struct gs_slice text);

/* UTF-8 that some program has read as an old code page, and saved so: "MÃ¼ller". False if the text makes sense; else
 * what it was, cut to fit. */
bool gs_spelled_is_garbled(struct gs_slice text, char ret_right[GS_SPELLED_MAX]);

/* A text that a spreadsheet would take for something else is written with an apostrophe in front, as one types it
 * there:
 * '=1+1, '007, '1-2. True if `text` needs one, because it begins like a formula or reads like a number, a date, true or
 * false, a value of JSON; because it is garbled; or because blanks at its ends would go. */
bool gs_spelled_needs_apostrophe(struct gs_slice text);
/* True if the text, with an apostrophe before it, would read as a quotation ('-' means none), which keeps its
 * apostrophe. */
bool gs_spelled_closes_quotation(struct gs_slice text);
/* True if the text begins with an apostrophe that was put there for that reason; the rest is the text. */
bool gs_spelled_has_apostrophe(struct gs_slice text);

#endif
