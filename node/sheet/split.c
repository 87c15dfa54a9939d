#include "node/sheet/split.h"

#include <globalstate/codec.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* How an attempt at a row ended. */
enum outcome { ROW, MORE, SPOILED };

struct attempt {
    struct gs_sheet_splitter *splitter;
    const uint8_t *at, *end;
    bool last; /* nothing comes behind `end` */
    uint32_t count;
    uint64_t lines; /* line ends passed */
    bool is_beyond_ascii;
    bool has_nul;
    bool is_escaped; /* some cell has doubled quotes */
    const char *why;
};

static size_t blank(const uint8_t *at, size_t length) {
    static const char *const wide[] = {"\u00a0", "\u202f", "\u2009", "\u2007", "\u3000", "\ufeff", "\u200b"};
    if (length > 0 && (*at == ' ' || (*at >= '\t' && *at <= '\r'))) {
        return 1;
    }
    for (size_t i = 0; length > 1 && *at >= 0xc2 && i < sizeof wide / sizeof wide[0]; i++) {
        size_t size = strlen(wide[i]);
        if (length >= size && memcmp(at, wide[i], size) == 0) {
            return size;
        }
    }
    return 0;
}

struct gs_slice gs_sheet_trim(struct gs_slice text) {
    size_t size = 0;
    while ((size = blank(text.bytes, text.length)) > 0) {
        text = gs_slice_make(text.bytes + size, text.length - size);
    }
    for (size_t back = 1; back <= 3 && back <= text.length; back++) {
        if (blank(text.bytes + text.length - back, back) == back) {
            text.length -= back;
            back = 0;
        }
    }
    return text;
}

/* Until the row is whole, `kind` says whether the cell stood in quotes: STRING, or TYPED. */
static void add_cell(struct attempt *attempt, const uint8_t *begin, const uint8_t *end, bool is_quoted) {
    struct gs_sheet_splitter *splitter = attempt->splitter;
    gs_array_grow(NULL, &splitter->cells, attempt->count, &splitter->capacity, 64, sizeof *splitter->cells);
    splitter->cells[attempt->count++] = (struct gs_sheet_cell){.kind = is_quoted ? GS_SHEET_STRING : GS_SHEET_TYPED,
                                                               .text = gs_slice_make(begin, (size_t)(end - begin))};
}

static void pass_line_end(struct attempt *attempt) {
    attempt->at += *attempt->at == '\r' && attempt->at + 1 < attempt->end && attempt->at[1] == '\n' ? 2 : 1;
    attempt->lines++;
}

/* Behind an opening quote: the cell up to the closing one, with its doubled quotes still in it. */
static enum outcome quoted(struct attempt *attempt, const uint8_t **ret_begin, const uint8_t **ret_end) {
    *ret_begin = attempt->at;
    attempt->why = "a quote is opened and never closed";
    while (attempt->at < attempt->end) {
        uint8_t byte = *attempt->at;
        if (byte == '"' && attempt->at + 1 < attempt->end && attempt->at[1] == '"') {
            attempt->is_escaped = true;
            attempt->at += 2;
        } else if (byte == '"') {
            if (attempt->at + 1 == attempt->end && !attempt->last) {
                return MORE;
            }
            *ret_end = attempt->at++;
            attempt->why = NULL;
            return ROW;
        } else if (byte == '\n' || byte == '\r') {
            if (attempt->at + 1 == attempt->end && !attempt->last) {
                return MORE;
            }
            pass_line_end(attempt);
        } else {
            attempt->is_beyond_ascii |= byte >= 128;
            attempt->has_nul |= byte == 0;
            attempt->at++;
        }
    }
    return attempt->last ? SPOILED : MORE;
}

/* One cell: up to the separator or line end behind it. */
static enum outcome take_cell(struct attempt *attempt, const uint8_t **ret_begin, const uint8_t **ret_end,
                              bool *ret_quoted) {
    uint8_t separator = attempt->splitter->separator;
    const uint8_t *at = attempt->at;
    while (at < attempt->end && *at == ' ') {
        at++;
    }
    bool is_quoted = at < attempt->end && *at == '"' && attempt->splitter->dialect == GS_SHEET_QUOTED;
    if (is_quoted) {
        attempt->at = at + 1;
        enum outcome outcome = quoted(attempt, ret_begin, ret_end);
        if (outcome != ROW) {
            return outcome;
        }
    } else {
        *ret_begin = attempt->at;
    }
    for (at = attempt->at; at < attempt->end && *at != separator && *at != '\n' && *at != '\r'; at++) {
        attempt->is_beyond_ascii |= *at >= 128;
        attempt->has_nul |= *at == 0;
        if (is_quoted && *at != ' ' && *at != '\t') {
            attempt->why = "text follows a closing quote; inside a quoted cell, a quote must be doubled";
            return SPOILED;
        }
    }
    attempt->at = at;
    *ret_quoted = is_quoted;
    *ret_end = is_quoted ? *ret_end : at;
    bool is_decided = at < attempt->end && (*at != '\r' || at + 1 < attempt->end);
    return is_decided || attempt->last ? ROW : MORE;
}

static enum outcome take_row(struct attempt *attempt) {
    for (;;) {
        const uint8_t *begin = NULL;
        const uint8_t *end = NULL;
        bool is_quoted = false;
        enum outcome outcome = take_cell(attempt, &begin, &end, &is_quoted);
        if (outcome != ROW) {
            return outcome;
        }
        add_cell(attempt, begin, end, is_quoted);
        if (attempt->at == attempt->end) {
            return ROW;
        }
        if (*attempt->at == attempt->splitter->separator) {
            attempt->at++;
            continue;
        }
        pass_line_end(attempt);
        return ROW;
    }
}

/* Replaces doubled quotes in place, which is safe because the window's text before the next row is already consumed. */
static void unescape(struct gs_sheet_cell *cell) {
    uint8_t *to = (uint8_t *)(uintptr_t)cell->text.bytes;
    const uint8_t *from = cell->text.bytes;
    const uint8_t *end = from + cell->text.length;
    bool was_quote = false;
    for (; from < end; from++) {
        was_quote = *from == '"' && !was_quote;
        if (*from != '"' || was_quote) {
            *to++ = *from;
        }
    }
    cell->text.length = (size_t)(to - cell->text.bytes);
}

/* The character that a backslash before `letter` stands for, or 0. */
static uint8_t escaped(uint8_t letter) {
    static const char letters[] = "nrtbfv\\";
    return gs_sheet_is_among(letter, letters) ? (uint8_t) "\n\r\t\b\f\v\\"[strchr(letters, letter) - letters] : 0;
}

/* Undoes a database's escapes in place, or in another dialect notes that there are some. True if the text changed. */
static bool undo_escapes(struct gs_sheet_splitter *splitter, struct gs_sheet_cell *cell, uint64_t line) {
    uint8_t *text = (uint8_t *)(uintptr_t)cell->text.bytes;
    size_t length = 0;
    if (memchr(text, '\\', cell->text.length) == NULL) {
        return false;
    }
    for (size_t at = 0; at < cell->text.length; at++) {
        uint8_t meant = text[at] == '\\' && at + 1 < cell->text.length ? escaped(text[at + 1]) : 0;
        if (meant != 0 && splitter->dialect != GS_SHEET_DATABASE) {
            splitter->escape_line = splitter->escape_line != 0 ? splitter->escape_line : line;
            return false;
        }
        text[length++] = meant != 0 ? meant : text[at];
        at += meant != 0;
    }
    bool changed = length != cell->text.length;
    cell->text.length = length;
    return changed;
}

/* ="0012" is how programs make Excel keep a text. */
static bool is_text_formula(struct gs_slice text) {
    return text.length >= 3 && memcmp(text.bytes, "=\"", 2) == 0 &&
           memchr(text.bytes + 2, '"', text.length - 2) == text.bytes + text.length - 1;
}

static void finish(struct gs_sheet_splitter *splitter, const struct attempt *attempt, struct gs_sheet_row *row) {
    bool some = false;
    for (uint32_t i = 0; i < attempt->count; i++) {
        struct gs_sheet_cell *cell = &splitter->cells[i];
        if (attempt->is_escaped && cell->kind == GS_SHEET_STRING) {
            unescape(cell);
        }
        bool is_quoted = cell->kind == GS_SHEET_STRING;
        bool was_escaped = !is_quoted && undo_escapes(splitter, cell, row->line);
        struct gs_slice whole = cell->text;
        /* A leading apostrophe preserves the text. spelled.h defines when it is removed. */
        cell->text = cell->text.length > 0 && cell->text.bytes[0] == '\'' ? cell->text : gs_sheet_trim(cell->text);
        bool is_null = !was_escaped && gs_slice_is(cell->text, "\\N"); /* as databases write it */
        bool is_nothing = is_null || (splitter->nothing != NULL && gs_slice_is(cell->text, splitter->nothing));
        const bool is_told = is_null ? splitter->dialect == GS_SHEET_DATABASE ||
                                           (splitter->nothing != NULL && strcmp(splitter->nothing, "\\N") == 0)
                                     : is_nothing;
        cell->whole = is_told ? (struct gs_slice){0} : whole;
        cell->is_quoted = is_quoted && !is_told;
        splitter->has_null |= is_null;
        cell->kind = cell->text.length > 0 && !is_nothing ? GS_SHEET_TYPED : GS_SHEET_EMPTY;
        if ((is_quoted || splitter->dialect == GS_SHEET_DATABASE) && !is_nothing && whole.length != cell->text.length) {
            cell->padded = whole;
        } else if (is_text_formula(cell->text)) {
            cell->text = gs_slice_make(cell->text.bytes + 2, cell->text.length - 3);
            cell->kind = cell->text.length > 0 ? GS_SHEET_STRING : GS_SHEET_EMPTY;
        }
        some |= cell->kind != GS_SHEET_EMPTY;
    }
    row->cells = splitter->cells;
    row->count = some ? attempt->count : 0;
}

/* The row is given up: reading goes on behind the line on which it began. */
static int skip_line(struct gs_sheet_splitter *splitter) {
    struct gs_sheet_text *text = splitter->text;
    int error = 0;
    splitter->line++;
    while (error == 0 && (text->at < text->end || !text->ended)) {
        uint8_t byte = text->at < text->end ? text->bytes[text->at] : 0;
        bool is_pair_cut = byte == '\r' && text->at + 1 == text->end && !text->ended;
        if (text->at == text->end || is_pair_cut) {
            error = gs_sheet_text_more(text);
            continue;
        }
        text->at++;
        if (byte == '\n' || byte == '\r') {
            text->at += byte == '\r' && text->at < text->end && text->bytes[text->at] == '\n';
            break;
        }
    }
    return error;
}

/* Why the row that was tried cannot be taken; 0 if it can. */
static int validate(const struct attempt *attempt, enum outcome outcome, struct gs_slice row,
                    struct gs_problem *problem) {
    if (outcome == MORE || row.length > GS_SHEET_ROW_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "", "%s",
                              attempt->why != NULL ? attempt->why : "is longer than 1 MiB");
    }
    if (outcome == SPOILED) {
        return gs_problem_set(problem, GS_EINVAL, "", "%s%s", attempt->why,
                              attempt->splitter->separator == '\t' ? " (--dialect plain treats quotes as text)" : "");
    }
    if (attempt->has_nul) {
        return gs_problem_set(problem, GS_EINVAL, "", "contains a zero byte, which is not valid in text");
    }
    if (attempt->is_beyond_ascii && !gs_utf8_valid(row.bytes, row.length)) {
        return gs_problem_set(problem, GS_EUTF8, "", "contains bytes that are invalid in the file's encoding");
    }
    return 0;
}

/* Tries to read a row from what the window has, and has it read on until that is enough. */
static int attempt_row(struct gs_sheet_splitter *splitter, struct attempt *ret_attempt, enum outcome *ret_outcome) {
    struct gs_sheet_text *text = splitter->text;
    int error = 0;
    do {
        error = text->at == text->end && !text->ended ? gs_sheet_text_more(text) : 0;
        if (error != 0 || text->at == text->end) {
            break;
        }
        *ret_attempt = (struct attempt){
            .splitter = splitter, .at = text->bytes + text->at, .end = text->bytes + text->end, .last = text->ended};
        *ret_outcome = take_row(ret_attempt);
        if (*ret_outcome != MORE || text->end - text->at > GS_SHEET_ROW_BYTES_MAX) {
            return 0;
        }
        error = gs_sheet_text_more(text);
    } while (error == 0);
    return error;
}

int gs_sheet_split(struct gs_sheet_splitter *splitter, struct gs_sheet_row *ret_row) {
    struct gs_sheet_text *text = splitter->text;
    struct attempt attempt = {0};
    enum outcome outcome = MORE;
    *ret_row = (struct gs_sheet_row){.line = splitter->line};
    int error = attempt_row(splitter, &attempt, &outcome);
    if (error != 0 || attempt.at == NULL) {
        return error;
    }
    struct gs_slice row = gs_slice_make(text->bytes + text->at, (size_t)(attempt.at - (text->bytes + text->at)));
    error = validate(&attempt, outcome, row, &ret_row->problem);
    if (outcome != ROW || error == GS_ETOOBIG) {
        error = skip_line(splitter);
        return error != 0 ? error : 1;
    }
    text->at += row.length;
    splitter->line += attempt.lines;
    if (error == 0) {
        finish(splitter, &attempt, ret_row);
    }
    return 1;
}

void gs_sheet_splitter_close(struct gs_sheet_splitter *splitter) {
    free(splitter->cells);
    splitter->cells = NULL;
    splitter->capacity = 0;
}
