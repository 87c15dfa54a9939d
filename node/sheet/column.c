#define _GNU_SOURCE /* memmem */
#include "node/sheet/column.h"

#include "node/sheet/spelled.h"
#include "node/sheet/split.h"

#include <globalstate/json.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { SHOWN = 60 /* bytes of a cell in a message */, KEPT_DIGITS = 15 /* by spreadsheets */ };

const char *gs_sheet_kind_name(enum gs_sheet_kind kind) {
    static const char *const names[] = {"anything", "text",          "dates", "whole numbers",
                                        "numbers",  "true or false", "lists", "JSON"};
    return names[kind];
}

/* As much of a text as is shown, not cut within a character. */
static int shown(struct gs_slice text, size_t most) {
    size_t length = text.length < most ? text.length : most;
    while (length < text.length && length > 0 && (text.bytes[length] & 0xc0) == 0x80) {
        length--;
    }
    return (int)length;
}

void gs_sheet_example_note(struct gs_sheet_example *sight, const struct gs_sheet_cell *cell, uint64_t line) {
    if (sight->line == 0) {
        sight->line = line;
        snprintf(sight->text, sizeof sight->text, "%.*s", shown(cell->text, sizeof sight->text - 1),
                 (const char *)cell->text.bytes);
    }
}

/* What most cells with numbers are: up to 15 digits, no zero in front. Both decimal marks read them the same. */
static bool is_plain_integer(struct gs_slice text) {
    size_t at = text.length > 1 && text.bytes[0] == '-';
    if (text.length - at > 15 || text.length == 0 || (text.bytes[at] == '0' && text.length > 1)) {
        return false;
    }
    for (; at < text.length; at++) {
        if (text.bytes[at] < '0' || text.bytes[at] > '9') {
            return false;
        }
    }
    return true;
}

/* A quick classification by characters, which spares most cells the number and date parsers. */
struct glance {
    bool may_be_number; /* digits, and no more letters than a currency or an exponent has */
    bool may_be_date;   /* four digits in a row */
    bool may_be_short;  /* a date whose year has two: three digits at least */
};

static struct glance glance_at(struct gs_slice text) {
    size_t letters = 0;
    size_t digits = 0;
    size_t run = 0;
    struct glance glance = {0};
    for (size_t i = 0; i < text.length && i < GS_SPELLED_MAX; i++) {
        uint8_t byte = text.bytes[i];
        bool is_digit = byte >= '0' && byte <= '9';
        letters += (byte | 32U) >= 'a' && (byte | 32U) <= 'z';
        digits += is_digit || byte == 0xef; /* full-width digits begin so */
        glance.may_be_date |= run == 4 && !is_digit;
        run = is_digit ? run + 1 : 0;
    }
    glance.may_be_date |= run == 4;
    glance.may_be_short = digits >= 3;
    glance.may_be_number = digits > 0 && letters <= 4 && text.length < GS_SPELLED_MAX;
    return glance;
}

/* True for a number that has a mark for thousands, and shows by more than that which one it is: 1,234.5 */
static bool is_grouped(struct gs_slice text, char mark) {
    const char other = mark == '.' ? ',' : '.';
    const uint8_t *group = memchr(text.bytes, other, text.length);
    return group != NULL && (memchr(text.bytes, mark, text.length) != NULL ||
                             memchr(group + 1, other, (size_t)(text.bytes + text.length - group - 1)) != NULL);
}

/* Only groups of three digits with commas or spaces between them. */
static bool is_triples(struct gs_slice text) {
    bool is_so = text.length % 4 == 3;
    for (size_t i = 0; is_so && i < text.length; i++) {
        is_so = i % 4 == 3 ? gs_sheet_is_among(text.bytes[i], ", ") : text.bytes[i] >= '0' && text.bytes[i] <= '9';
    }
    return is_so;
}

/* Notes the spellings of a number that would be another value if they were meant as text. */
static void see_spelling(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line) {
    struct gs_slice text = cell->text;
    size_t digits = 0; /* at its end */
    while (digits < text.length && gs_sheet_is_among(text.bytes[text.length - 1 - digits], "0123456789")) {
        digits++;
    }
    uint8_t before = digits < text.length ? text.bytes[text.length - 1 - digits] : 0;
    if (digits == 2 && before == '.' && text.bytes[text.length - 1] == '0') {
        gs_sheet_example_note(&column->zero, cell, line);
    } else if ((digits == 3 && gs_sheet_is_among(before, ", ")) || gs_sheet_is_among(before, "eE")) {
        gs_sheet_example_note(&column->respelled, cell, line);
    }
    if (!is_triples(text)) {
        column->has_thousands |= memchr(text.bytes, ',', text.length) != NULL || (digits == 3 && before == ' ');
    } else if (text.length > 7 || before == ' ') {
        gs_sheet_example_note(&column->triples, cell, line);
    }
}

static bool see_number(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line) {
    struct gs_spelled_number point;
    struct gs_spelled_number comma;
    bool is_point = gs_spelled_number_read(cell->text, '.', &point);
    bool is_comma = gs_spelled_number_read(cell->text, ',', &comma);
    if (!is_point && !is_comma) {
        return false;
    }
    const struct gs_spelled_number *number = is_point ? &point : &comma;
    if (is_point != is_comma) {
        gs_sheet_example_note(&column->marks[is_point ? 0 : 1], cell, line);
        column->has_grouped[is_point ? 0 : 1] |= is_grouped(cell->text, is_point ? '.' : ',');
    } else if (strcmp(point.text, comma.text) != 0) {
        gs_sheet_example_note(&column->any_mark, cell, line);
        column->has_whole[point.is_whole ? 0 : 1] |= point.is_whole != comma.is_whole;
    }
    see_spelling(column, cell, line);
    column->codes += number->is_coded || number->has_bare_exponent;
    if (column->currency[0] == '\0') {
        memcpy(column->currency, number->currency, sizeof column->currency);
    }
    return true;
}

static bool see_date(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line) {
    char dates[2][GS_SPELLED_MAX];
    bool day = gs_spelled_date_read(cell->text, GS_DAY_FIRST, dates[0]);
    bool month = gs_spelled_date_read(cell->text, GS_MONTH_FIRST, dates[1]);
    column->has_spelled_date |= (day || month) && !gs_slice_is(cell->text, dates[day ? 0 : 1]);
    if (day != month) {
        gs_sheet_example_note(&column->orders[day ? 0 : 1], cell, line);
    } else if (day && strcmp(dates[0], dates[1]) != 0) {
        gs_sheet_example_note(&column->any_order, cell, line);
    } else if (day && memchr(cell->text.bytes, '.', 3) != NULL) {
        gs_sheet_example_note(&column->dots, cell, line);
    }
    return day || month;
}

static bool see_short_date(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line) {
    char date[GS_SPELLED_MAX];
    bool is_date = gs_spelled_short_date_read(cell->text, GS_DAY_FIRST, date) ||
                   gs_spelled_short_date_read(cell->text, GS_MONTH_FIRST, date);
    if (is_date) {
        gs_sheet_example_note(&column->short_date, cell, line);
    }
    return is_date;
}

/* Nine digits or more, in groups with blanks between them. One amount may look so; a whole column of them is phones. */
static bool is_phone(struct gs_slice text) {
    size_t digits = 0;
    for (size_t i = 0; i < text.length; i++) {
        bool is_digit = text.bytes[i] >= '0' && text.bytes[i] <= '9';
        if (!is_digit && text.bytes[i] != ' ') {
            return false;
        }
        digits += is_digit;
    }
    return digits >= 9 && digits < text.length;
}

/* True for an IPv4 address, or for a plus sign with the eight or more digits of an international phone number. */
static bool is_address(struct gs_slice text) {
    const bool has_plus = text.bytes[0] == '+';
    size_t digits = 0;
    size_t dots = 0;
    unsigned part = 0;
    for (size_t i = has_plus; i < text.length; i++) {
        const uint8_t byte = text.bytes[i];
        const bool is_digit = byte >= '0' && byte <= '9';
        part = is_digit && !has_plus ? part * 10 + (unsigned)(byte - '0') : 0;
        if (is_digit ? !has_plus && (part == 0 || part > UINT8_MAX) : byte != (has_plus ? ' ' : '.')) {
            return false; /* a part with a leading zero belongs to an amount: 1.000.000.000 */
        }
        digits += is_digit;
        dots += byte == '.';
    }
    return has_plus ? digits >= 8 : dots == 3;
}

/* True if at least half of the cells that can be read as numbers are addresses or phone numbers. */
static bool has_addresses(const struct gs_sheet_column *column) {
    return column->addresses > 0 && column->addresses * 2 >= column->numbers;
}

/* Serial dates range from 30000 (in 1982) to 60000 (in 2064). A fraction is the time of day. */
bool gs_sheet_is_serial(struct gs_slice text) {
    return text.length >= 5 && text.bytes[0] >= '3' && text.bytes[0] <= '5' &&
           (text.length == 5 || (text.length > 6 && gs_sheet_is_among(text.bytes[5], ".,")));
}

/* More digits than a spreadsheet keeps: counts them, and those that have zeros for the others. */
static void see_long(struct gs_sheet_column *column, struct gs_slice text) {
    size_t zeros = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < '0' || text.bytes[i] > '9') {
            return;
        }
        zeros = text.bytes[i] == '0' ? zeros + 1 : 0;
    }
    column->long_numbers += text.length > KEPT_DIGITS;
    column->rounded += text.length > KEPT_DIGITS && zeros >= text.length - KEPT_DIGITS;
}

/* A JSON string is text, unless the column requests another type, as which it is then parsed. */
static bool is_exact(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell) {
    bool wants_text = column->kind == GS_SHEET_ANY || column->kind == GS_SHEET_TEXT || column->is_guessed;
    return cell->kind == GS_SHEET_JSON || (cell->kind == GS_SHEET_STRING && wants_text) ||
           gs_slice_is(cell->text, "(null)") || gs_spelled_has_apostrophe(cell->text);
}

bool gs_sheet_column_is_nothing(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell) {
    bool is_json = column->kind == GS_SHEET_VALUE && !column->is_guessed;
    return cell->kind == GS_SHEET_TYPED && !column->is_literal && !is_json && gs_spelled_is_null(cell->text);
}

void gs_sheet_column_declare(struct gs_sheet_column *column, struct gs_sheet_type type) {
    const enum gs_sheet_kind values = type.kind == GS_SHEET_LIST ? type.element : type.kind;
    column->kind = type.kind;
    column->element = type.element;
    column->is_likely = false;
    column->is_literal = type.kind == GS_SHEET_TEXT;
    column->has_numbers = values == GS_SHEET_NUMBER || values == GS_SHEET_INTEGER;
}

bool gs_sheet_column_has_value(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell) {
    if (column->is_verbatim && (cell->whole.length > 0 || cell->is_quoted)) {
        return true;
    }
    return cell->kind == GS_SHEET_EMPTY ? cell->padded.length > 0 && column->kind == GS_SHEET_TEXT
                                        : !gs_sheet_column_is_nothing(column, cell);
}

void gs_sheet_column_see(struct gs_sheet_column *column, const struct gs_sheet_cell *cell, uint64_t line) {
    bool on = false;
    if (cell->kind == GS_SHEET_EMPTY) {
        return;
    }
    if (gs_sheet_column_is_nothing(column, cell)) {
        gs_sheet_example_note(&column->null, cell, line);
        return;
    }
    column->filled++;
    column->first_kind = column->filled == 1 ? cell->kind : column->first_kind;
    gs_sheet_example_note(&column->first, cell, line);
    if (column->kind == GS_SHEET_VALUE || column->kind == GS_SHEET_LIST || column->is_literal) {
        return;
    }
    bool is_plain = cell->kind == GS_SHEET_TYPED && is_plain_integer(cell->text);
    struct glance glance = is_plain ? (struct glance){0} : glance_at(cell->text);
    if (!is_plain && is_exact(column, cell)) {
        column->exact++;
    } else if (is_plain || (glance.may_be_number && see_number(column, cell, line))) {
        column->numbers++;
        column->serials += gs_sheet_is_serial(cell->text);
        if (!is_plain) {
            see_long(column, cell->text);
            column->phones += is_phone(cell->text);
            column->addresses += is_address(cell->text);
        }
    } else {
        gs_sheet_example_note(&column->odd, cell, line);
        column->dates += glance.may_be_date && see_date(column, cell, line);
        column->short_dates += glance.may_be_short && see_short_date(column, cell, line);
        column->switches += gs_spelled_switch_read(cell->text, &on);
        column->values += cell->text.bytes[0] == '[' || cell->text.bytes[0] == '{';
        column->has_json |= cell->text.bytes[0] == '[' || gs_slice_is(cell->text, "{ }") ||
                            memmem(cell->text.bytes, cell->text.length, "\":", 2) != NULL ||
                            memmem(cell->text.bytes, cell->text.length, "\" :", 3) != NULL;
    }
}

void gs_sheet_column_infer_locale(const struct gs_sheet_column *column, struct gs_sheet_locale *locale) {
    uint64_t open = column->filled - column->exact;
    bool are_numbers = column->numbers * 2 > open && !has_addresses(column);
    bool are_dates = column->dates == open;
    for (int i = 0; i < 2; i++) {
        locale->shows_mark[i] |= are_numbers && column->has_grouped[i];
        locale->has_mark[i] |= are_numbers && column->kind != GS_SHEET_TEXT && column->marks[i].line > 0;
        locale->shows_order[i] |= are_dates && column->orders[i].line > 0;
    }
}

/* Chooses one of two conventions: the user's, else this column's, else that of other columns, else the first. Returns
 * -1 if the evidence is contradictory or only ambiguous. */
static int choose(int locale, const struct gs_sheet_example sights[2], const struct gs_sheet_example *either,
                  const bool shown[2]) {
    if (locale >= 0) {
        return locale;
    }
    if (sights[0].line > 0 && sights[1].line > 0) {
        return -1;
    }
    if (sights[0].line == 0 && sights[1].line == 0 && shown[0] != shown[1]) {
        return shown[1];
    }
    return sights[0].line == 0 && sights[1].line == 0 && either->line > 0 ? -1 : sights[1].line > 0;
}

/* `sights` has two elements. */
static int ask(const struct gs_sheet_example *sights, const struct gs_sheet_example *either, const char *readings,
               const char *flags, struct gs_problem *problem) {
    if (sights[0].line > 0 && sights[1].line > 0) {
        return gs_problem_set(problem, GS_EINVAL, "", "uses two formats: %s (line %llu) and %s (line %llu); specify %s",
                              sights[0].text, (unsigned long long)sights[0].line, sights[1].text,
                              (unsigned long long)sights[1].line, flags);
    }
    return gs_problem_set(problem, GS_EINVAL, "",
                          "%s (line %llu) may be %s, and no other cell resolves the ambiguity; specify %s",
                          either->text, (unsigned long long)either->line, readings, flags);
}

static int decide_mark(struct gs_sheet_column *column, struct gs_sheet_locale locale, struct gs_problem *problem) {
    if (column->kind == GS_SHEET_INTEGER && column->has_whole[0] != column->has_whole[1]) {
        /* In an integer column, 1,234 is not a fraction. If the file has such fractions, the user must decide. */
        int other = column->has_whole[0] ? 1 : 0;
        locale.shows_mark[other] = locale.has_mark[other];
        locale.shows_mark[1 - other] = true;
    }
    int mark = choose(locale.mark == 0 ? -1 : locale.mark == ',', column->marks, &column->any_mark, locale.shows_mark);
    if (mark < 0) {
        char readings[2 * GS_SPELLED_MAX + 8];
        struct gs_spelled_number numbers[2] = {0};
        struct gs_slice text = gs_slice_make(column->any_mark.text, strlen(column->any_mark.text));
        (void)gs_spelled_number_read(text, '.', &numbers[0]);
        (void)gs_spelled_number_read(text, ',', &numbers[1]);
        snprintf(readings, sizeof readings, "%s or %s", numbers[0].text, numbers[1].text);
        return ask(column->marks, &column->any_mark, readings, "--decimal point or --decimal comma", problem);
    }
    column->mark = mark == 1 ? ',' : '.';
    return 0;
}

static int decide_order(struct gs_sheet_column *column, struct gs_sheet_locale locale, struct gs_problem *problem) {
    const struct gs_sheet_example *other = column->orders[0].line > 0   ? &column->orders[0]
                                           : column->orders[1].line > 0 ? &column->orders[1]
                                                                        : &column->any_order;
    if (locale.order < 0 && column->dots.line > 0 && other->line > 0) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "uses two formats: %s (line %llu) and %s (line %llu); a spreadsheet may have swapped day "
                              "and month. Correct the dates, or specify --dates day-first or --dates month-first",
                              column->dots.text, (unsigned long long)column->dots.line, other->text,
                              (unsigned long long)other->line);
    }
    column->order = choose(locale.order, column->orders, &column->any_order, locale.shows_order);
    if (column->order < 0) {
        char readings[2][GS_SPELLED_MAX] = {"", ""};
        char both[2 * GS_SPELLED_MAX + 8];
        struct gs_slice text = gs_slice_make(column->any_order.text, strlen(column->any_order.text));
        (void)gs_spelled_date_read(text, GS_DAY_FIRST, readings[0]);
        (void)gs_spelled_date_read(text, GS_MONTH_FIRST, readings[1]);
        snprintf(both, sizeof both, "%s or %s", readings[0], readings[1]);
        return ask(column->orders, &column->any_order, both, "--dates day-first or --dates month-first", problem);
    }
    return 0;
}

/* Infers an unspecified type. All cells must agree, except that a majority suffices for numbers; the other cells are
 * then reported as errors. */
static enum gs_sheet_kind guess(const struct gs_sheet_column *column) {
    uint64_t open = column->filled - column->exact;
    if (open == 0 || column->codes > 0 || column->phones == open || has_addresses(column)) {
        return GS_SHEET_TEXT;
    }
    if (column->switches == open) {
        return GS_SHEET_SWITCH;
    }
    if (column->values == open) {
        return GS_SHEET_VALUE;
    }
    return column->numbers * 2 > open ? GS_SHEET_NUMBER : GS_SHEET_TEXT;
}

/* All cells are dates, or most: the others are mistakes then, unless the dates may stay as they are. */
static bool has_dates(const struct gs_sheet_column *column) {
    uint64_t open = column->filled - column->exact;
    uint64_t dates = column->dates + column->short_dates;
    return dates * 2 > open && (dates == open || column->has_spelled_date || column->short_dates > 0);
}

int gs_sheet_column_decide(struct gs_sheet_column *column, struct gs_sheet_locale locale, struct gs_problem *problem) {
    column->mark = '.';
    column->kind = column->is_likely && column->exact > 0 ? GS_SHEET_ANY : column->kind;
    if (column->kind == GS_SHEET_ANY) {
        column->kind = guess(column);
        column->is_guessed = true;
    }
    if (column->kind == GS_SHEET_TEXT && !column->is_literal && has_dates(column)) {
        column->kind = GS_SHEET_DATE;
    }
    if (column->kind == GS_SHEET_DATE && column->short_dates > 0 && locale.order < 0) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "%s (line %llu) has a two-digit year; specify --dates day-first or --dates month-first, "
                              "or import it unchanged with --text",
                              column->short_date.text, (unsigned long long)column->short_date.line);
    }
    if (column->kind == GS_SHEET_TEXT && !column->is_literal && column->filled > 0 && column->null.line > 0) {
        return gs_problem_set(
            problem, GS_EINVAL, "",
            "%s (line %llu) may be text or a database null; specify --empty %s, or import it unchanged with --text",
            column->null.text, (unsigned long long)column->null.line, column->null.text);
    }
    if (column->kind == GS_SHEET_NUMBER && column->is_guessed && locale.mark == 0 && column->triples.line > 0 &&
        !column->has_thousands) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "%s (line %llu) may be one number or a list; specify --numbers COLUMN or --text COLUMN",
                              column->triples.text, (unsigned long long)column->triples.line);
    }
    if (column->kind == GS_SHEET_DATE) {
        return decide_order(column, locale, problem);
    }
    return column->kind == GS_SHEET_NUMBER || column->kind == GS_SHEET_INTEGER ? decide_mark(column, locale, problem)
                                                                               : 0;
}

static int reject(const struct gs_sheet_cell *cell, const char *what, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, "", "\"%.*s\" %s", shown(cell->text, SHOWN),
                          (const char *)cell->text.bytes, what);
}

bool gs_sheet_is_word_for_nothing(struct gs_slice text) {
    static const char *const words[] = {"n/a", "na", "nan", "none", "nil", "-", "--", "?", "unknown", "empty"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (text.length == strlen(words[i]) && strncasecmp((const char *)text.bytes, words[i], text.length) == 0) {
            return true;
        }
    }
    return false;
}

static int write_number(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                        struct gs_problem *problem) {
    struct gs_spelled_number number;
    if (is_plain_integer(cell->text)) {
        gs_buffer_append(out, cell->text.bytes, cell->text.length);
        return 0;
    }
    if (!gs_spelled_number_read(cell->text, column->mark, &number)) {
        if (gs_sheet_is_word_for_nothing(cell->text)) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "\"%.*s\" is not a number (--empty '%.*s' treats it as an empty cell)",
                                  (int)cell->text.length, (const char *)cell->text.bytes, (int)cell->text.length,
                                  (const char *)cell->text.bytes);
        }
        bool other = gs_spelled_number_read(cell->text, column->mark == '.' ? ',' : '.', &number);
        return reject(cell,
                      other && column->mark == '.' ? "is not a number with a decimal point"
                      : other                      ? "is not a number with a decimal comma"
                                                   : "is not a number",
                      problem);
    }
    if (number.is_cut) {
        return reject(
            cell,
            "was shortened by a spreadsheet and has lost digits; format the column as a plain number and save again",
            problem);
    }
    if (number.is_percent) {
        return reject(cell, "is a percentage; format the column as a plain number and save again", problem);
    }
    if (number.currency[0] != '\0' && strcmp(number.currency, column->currency) != 0) {
        return reject(cell, "has a different currency than the first amount in the column", problem);
    }
    if (column->kind == GS_SHEET_INTEGER || column->element == GS_SHEET_INTEGER) {
        if (!number.is_whole) {
            return reject(cell, "is not a whole number", problem);
        }
        number.text[strcspn(number.text, ".")] = '\0';
    }
    errno = 0;
    if (strpbrk(number.text, ".e") == NULL && (strtoll(number.text, NULL, 10), errno != 0)) {
        return reject(cell, "is outside the range of exact integers (-2^63 to 2^63 - 1)", problem);
    }
    gs_buffer_text(out, number.text);
    return 0;
}

static int write_switch(const struct gs_sheet_cell *cell, struct gs_buffer *out, struct gs_problem *problem) {
    bool on = false;
    if (!gs_spelled_answer_read(cell->text, &on)) {
        return reject(cell, "is neither true nor false", problem);
    }
    gs_buffer_text(out, on ? "true" : "false");
    return 0;
}

/* The one separator that stands between a list's texts; '\0' if there is none, 1 if there are several. */
static char find_separator(struct gs_slice text) {
    char found = '\0';
    for (size_t i = 0; i < text.length; i++) {
        char c = (char)text.bytes[i];
        if (c != '\0' && strchr(",;|\n", c) != NULL) {
            if (found != '\0' && found != c) {
                return 1;
            }
            found = c;
        }
    }
    return found;
}

static int write_element(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_slice item,
                         struct gs_buffer *out, struct gs_problem *problem) {
    gs_buffer_text(out, out->bytes[out->length - 1] == '[' ? "" : ",");
    const struct gs_sheet_cell element = {.kind = GS_SHEET_TYPED, .text = item};
    if (column->has_numbers) {
        return memchr(item.bytes, ' ', item.length) != NULL
                   ? reject(cell, "has a space within an element; separate the numbers with , ; or |", problem)
                   : write_number(column, &element, out, problem);
    }
    if (column->element == GS_SHEET_SWITCH) {
        return write_switch(&element, out, problem);
    }
    if (item.bytes[0] == '"') {
        return reject(cell, "has a quoted element; write the list as JSON: [\"a, b\",\"c\"]", problem);
    }
    if (column->element != GS_SHEET_TEXT && gs_spelled_needs_apostrophe(item)) {
        return reject(
            cell,
            "has an element that may not be text; write the list as JSON, [\"7\"] or [7], or specify --numbers COLUMN",
            problem);
    }
    gs_json_write_string(item.bytes, item.length, out);
    return 0;
}

static int write_list(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                      struct gs_problem *problem) {
    char separator = find_separator(cell->text);
    struct gs_slice left = cell->text;
    if (left.length >= 2 && left.bytes[0] == '{' && left.bytes[left.length - 1] == '}') { /* PostgreSQL's arrays */
        left = gs_slice_make(left.bytes + 1, left.length - 2);
        if (memchr(left.bytes, '"', left.length) != NULL ||
            (gs_sheet_is_among((uint8_t)separator, ";|") && !column->has_numbers)) {
            return reject(cell, "has quotes, ; or | in an SQL array; select to_jsonb(COLUMN) to get JSON", problem);
        }
    }
    if (separator == 1) {
        return reject(cell, "has several kinds of separator; write the list as JSON: [\"a\",\"b\"]", problem);
    }
    gs_buffer_byte(out, '[');
    while (left.length > 0) {
        const uint8_t *end = separator != '\0' ? memchr(left.bytes, separator, left.length) : NULL;
        size_t length = end != NULL ? (size_t)(end - left.bytes) : left.length;
        struct gs_slice item = gs_sheet_trim(gs_slice_make(left.bytes, length));
        int error = item.length > 0 ? write_element(column, cell, item, out, problem) : 0;
        if (error != 0) {
            return error;
        }
        length += end != NULL;
        left = gs_slice_make(left.bytes + length, left.length - length);
    }
    gs_buffer_byte(out, ']');
    return 0;
}

static int write_json(const struct gs_sheet_cell *cell, struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_buffer value = {0};
    struct gs_problem found = {0};
    int error = gs_json_parse((const char *)cell->text.bytes, cell->text.length, GS_VALUE_DEPTH_MAX, &value, &found);
    if (error == 0) {
        gs_json_write(gs_slice_make(value.bytes, value.length), out);
    }
    gs_buffer_close(&value);
    const bool may_be_array = cell->text.bytes[0] == '{' && memchr(cell->text.bytes, ':', cell->text.length) == NULL;
    return error == 0 ? 0
                      : reject(cell,
                               may_be_array ? "is not valid JSON; for an SQL array, select to_jsonb(COLUMN)"
                                            : "is not valid JSON",
                               problem);
}

static int write_date(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                      struct gs_problem *problem) {
    char date[GS_SPELLED_MAX];
    enum gs_spelled_order order = (enum gs_spelled_order)column->order;
    if (!gs_spelled_date_read(cell->text, order, date) && !gs_spelled_short_date_read(cell->text, order, date)) {
        return reject(cell,
                      column->order == GS_DAY_FIRST ? "is not a day-first date (--text imports the column unchanged)"
                                                    : "is not a month-first date (--text imports the column unchanged)",
                      problem);
    }
    gs_json_write_string(date, strlen(date), out);
    return 0;
}

/* A long number that was written for a text, such as the id of an account, of which a spreadsheet has lost digits. */
static int check_digits(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell,
                        struct gs_problem *problem) {
    struct gs_slice text = cell->text;
    struct gs_spelled_number number;
    bool has_plus = column->kind == GS_SHEET_TEXT && memchr(text.bytes, '+', text.length) != NULL;
    if (has_plus && text.length < GS_SPELLED_MAX &&
        (gs_spelled_number_read(text, '.', &number) || gs_spelled_number_read(text, ',', &number)) && number.is_cut) {
        return reject(cell, "is a long number that a spreadsheet has shortened: its digits are lost", problem);
    }
    bool is_long = column->long_numbers > 0 && column->long_numbers == column->filled - column->exact;
    if (is_long && column->rounded == column->long_numbers && (column->kind == GS_SHEET_TEXT || column->is_guessed)) {
        return reject(cell,
                      "seems to have lost digits: a spreadsheet keeps only 15 (--text imports the column unchanged)",
                      problem);
    }
    return 0;
}

int gs_sheet_column_write(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell, struct gs_buffer *out,
                          struct gs_problem *problem) {
    struct gs_slice text = cell->text;
    if (cell->kind == GS_SHEET_JSON) {
        gs_buffer_append(out, text.bytes, text.length);
        return 0;
    }
    if (column->is_verbatim) {
        text = cell->whole.length > 0 ? cell->whole : text;
        gs_json_write_string(text.bytes, text.length, out);
        return 0;
    }
    if (cell->padded.length > 0 && column->kind == GS_SHEET_TEXT) {
        gs_json_write_string(cell->padded.bytes, cell->padded.length, out);
        return 0;
    }
    if (column->kind == GS_SHEET_VALUE && !column->is_guessed && text.length > 1 + KEPT_DIGITS &&
        text.bytes[0] == '\'' &&
        gs_sheet_is_among(text.bytes[1], "-0123456789")) { /* a long integer that was protected from a spreadsheet */
        return write_json(&(struct gs_sheet_cell){.text = gs_slice_make(text.bytes + 1, text.length - 1)}, out,
                          problem);
    }
    if (is_exact(column, cell)) {
        bool has_apostrophe = cell->kind == GS_SHEET_TYPED && text.bytes[0] == '\'';
        text = has_apostrophe ? gs_slice_make(text.bytes + 1, text.length - 1) : text;
        if (!has_apostrophe && cell->kind == GS_SHEET_TYPED) {
            gs_buffer_text(out, "null");
            return 0;
        }
        gs_json_write_string(text.bytes, text.length, out);
        return 0;
    }
    if (gs_spelled_is_failure(text)) {
        return reject(cell, "is a formula that failed in the spreadsheet", problem);
    }
    if (cell->kind == GS_SHEET_TYPED && !column->is_literal && check_digits(column, cell, problem) != 0) {
        return GS_EINVAL;
    }
    char right[GS_SPELLED_MAX];
    if (cell->kind == GS_SHEET_TYPED && gs_spelled_is_garbled(text, right)) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "\"%.*s\" seems to be \"%s\": the file was read in the wrong encoding and then saved",
                              shown(text, SHOWN), (const char *)text.bytes, right);
    }
    switch (column->kind) {
    case GS_SHEET_INTEGER:
    case GS_SHEET_NUMBER:
        return write_number(column, cell, out, problem);
    case GS_SHEET_SWITCH:
        return write_switch(cell, out, problem);
    case GS_SHEET_DATE:
        return write_date(column, cell, out, problem);
    case GS_SHEET_LIST:
        return text.bytes[0] == '[' ? write_json(cell, out, problem) : write_list(column, cell, out, problem);
    case GS_SHEET_VALUE:
        return write_json(cell, out, problem);
    case GS_SHEET_ANY:
    case GS_SHEET_TEXT:
        break;
    }
    gs_json_write_string(text.bytes, text.length, out);
    return 0;
}
