/* Parses localized numbers, dates and booleans. Texts such as "1,234" and "01/02/2026" have two meanings, so the caller
 * specifies the convention, and can try both to detect ambiguity. */
#ifndef GS_NODE_SHEET_SPELLED_H
#define GS_NODE_SHEET_SPELLED_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

enum { GS_SPELLED_MAX = 64 /* bytes of a number or date as JSON writes it, with the NUL */ };

struct gs_spelled_number {
    char text[GS_SPELLED_MAX]; /* The number in JSON syntax, such as "-1234.5". */
    bool is_whole;             /* The fraction is absent or zero, and `text` omits it. */
    bool is_coded;             /* The number has leading zeros, like the code 007. */
    bool is_cut;               /* A spreadsheet has dropped digits of the number, as in 1.23E+15. */
    bool is_percent;
    bool has_bare_exponent; /* The text has a form like 1234e5, which is more often an identifier than a number. */
    char currency[8];       /* The number's currency symbol, or "". */
};

/* Parses a number whose decimal mark is `mark`, '.' or ','. Thousands may be separated by spaces, apostrophes, or
 * whichever of '.' and ',' is not the decimal mark. Returns false if the text is not a number in this format. */
bool gs_spelled_number_read(struct gs_slice text, char mark, struct gs_spelled_number *ret_number);

/* Returns GS_EINVAL if a number in the JSON text would lose digits as a double. A double's shortest form and its form
 * with 17 digits lose none. */
int gs_spelled_check_fractions(struct gs_slice json, struct gs_problem *problem);

/* Order of day and month where both are numbers and the year comes last. */
enum gs_spelled_order { GS_DAY_FIRST, GS_MONTH_FIRST };

/* Parses a date with a four-digit year and an optional time, and writes it as "2026-01-31" or "2026-01-31T12:30:00".
 * Returns false if the text is not a date in this format. */
bool gs_spelled_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]);

/* Like gs_spelled_date_read, for two-digit years: "31.01.26", "1/31/26", "31-Jan-26". As in spreadsheets, the year is
 * between 1930 and 2029. */
bool gs_spelled_short_date_read(struct gs_slice text, enum gs_spelled_order order, char ret_date[GS_SPELLED_MAX]);

/* Parses the localized words that spreadsheets write for true and false. */
bool gs_spelled_switch_read(struct gs_slice text, bool *ret_on);
/* Like gs_spelled_switch_read, but also accepts yes, no, on, off, t, f, 1, 0 and x. */
bool gs_spelled_answer_read(struct gs_slice text, bool *ret_on);

/* True if the text is a spreadsheet's formula error, such as "#REF!", "#N/A" or "#NV". */
bool gs_spelled_is_failure(struct gs_slice text);

/* True for "NULL" and "null", which can be a database's missing value or ordinary text. */
bool gs_spelled_is_null(struct gs_slice text);

/* True for mojibake such as "MÃ¼ller": UTF-8 that was decoded as a legacy code page. `ret_right` then has the original
 * text, truncated to fit. */
bool gs_spelled_is_garbled(struct gs_slice text, char ret_right[GS_SPELLED_MAX]);

/* True if `text` needs a leading apostrophe ('=1+1, '007, '1-2) to stop a spreadsheet from converting it. That applies
 * if it resembles a formula, number, date, boolean or JSON value, is mojibake, or has surrounding spaces. */
bool gs_spelled_needs_apostrophe(struct gs_slice text);
/* True if the first apostrophe in `text` looks like a closing quote. `text` is a cell's content after a leading
 * apostrophe. In a cell like "'hi' she said", the leading apostrophe is part of the value, and not an escape
 * character. */
bool gs_spelled_closes_quotation(struct gs_slice text);
/* True if the text begins with an escaping apostrophe, which is not part of the value. */
bool gs_spelled_has_apostrophe(struct gs_slice text);

#endif
