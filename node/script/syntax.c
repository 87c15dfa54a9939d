#include "node/script/syntax.h"

#include "node/script/requires.h"
#include "node/script/tokens.h"

#include <ctype.h>
#include <string.h>

struct place {
    const uint8_t *at;
    const uint8_t *end;
    int line;
};

static int peek(const struct place *place, size_t ahead) {
    return (size_t)(place->end - place->at) > ahead ? place->at[ahead] : -1;
}

static void move(struct place *place, size_t count) {
    for (; count > 0 && place->at < place->end; count--) {
        place->line += *place->at++ == '\n';
    }
}

/* The level of a long bracket that opens or closes here with `bracket`, or -1. */
static int long_level(const struct place *place, int bracket) {
    size_t level = 0;
    if (peek(place, 0) != bracket) {
        return -1;
    }
    while (peek(place, level + 1) == '=') {
        level++;
    }
    return peek(place, level + 1) == bracket ? (int)level : -1;
}

/* Passes over a long text; false if none begins here. */
static bool pass_long(struct place *place) {
    int level = long_level(place, '[');
    if (level < 0) {
        return false;
    }
    move(place, (size_t)level + 2);
    while (place->at < place->end && long_level(place, ']') != level) {
        move(place, 1);
    }
    move(place, (size_t)level + 2);
    return true;
}

static void pass_quoted(struct place *place) {
    int quote = peek(place, 0);
    move(place, 1);
    while (place->at < place->end && peek(place, 0) != quote) {
        move(place, peek(place, 0) == '\\' ? 2 : 1);
    }
    move(place, 1);
}

/* Lua also ends a comment at a carriage return. The search for forbidden syntax does not, because every version must
 * accept the same sources. */
static void pass_comment(struct place *place, bool ends_at_return) {
    move(place, 2);
    if (!pass_long(place)) {
        while (place->at < place->end && *place->at != '\n' && !(ends_at_return && *place->at == '\r')) {
            place->at++;
        }
    }
}

/* Behind `^`: the number 2 and nothing more. */
static bool squares(struct place place) {
    move(&place, 1);
    while (isspace(peek(&place, 0))) {
        move(&place, 1);
    }
    int after = peek(&place, 1);
    return peek(&place, 0) == '2' && !isalnum(after) && after != '_' && after != '.';
}

int gs_syntax_find_forbidden(struct gs_slice text, bool is_action, const char **ret_reason) {
    struct place place = {.at = text.bytes, .end = text.bytes + text.length, .line = 1};
    while (place.at < place.end) {
        int byte = peek(&place, 0);
        if (byte == '-' && peek(&place, 1) == '-') {
            pass_comment(&place, false);
        } else if (byte == '"' || byte == '\'') {
            pass_quoted(&place);
        } else if (byte == '.' && peek(&place, 1) == '.' && peek(&place, 2) == '.') {
            *ret_reason = "variable arguments (\"...\") are not supported";
            return place.line;
        } else if (byte == '^' && !is_action && !squares(place)) {
            *ret_reason = "only \"^ 2\" is allowed, because other powers are not exact on every machine: multiply, or "
                          "use math.sqrt";
            return place.line;
        } else if (!pass_long(&place)) {
            move(&place, 1);
        }
    }
    return 0;
}

static void skip_blanks(struct place *place) {
    while (isspace(peek(place, 0)) || (peek(place, 0) == '-' && peek(place, 1) == '-')) {
        if (peek(place, 0) == '-') {
            pass_comment(place, true);
        } else {
            move(place, 1);
        }
    }
}

static void pass_number(struct place *place) {
    const int exponent = tolower(peek(place, 1)) == 'x' ? 'p' : 'e';
    while (isalnum(peek(place, 0)) || peek(place, 0) == '.') {
        const bool has_sign = tolower(peek(place, 0)) == exponent && (peek(place, 1) == '+' || peek(place, 1) == '-');
        move(place, has_sign ? 2 : 1);
    }
}

static enum gs_token_kind pass_token(struct place *place) {
    const int byte = peek(place, 0);
    const int next = peek(place, 1);
    if (byte < 0) {
        return GS_TOKEN_END;
    }
    if (isalpha(byte) || byte == '_') {
        while (isalnum(peek(place, 0)) || peek(place, 0) == '_') {
            move(place, 1);
        }
        return GS_TOKEN_WORD;
    }
    if (isdigit(byte) || (byte == '.' && isdigit(next))) {
        pass_number(place);
        return GS_TOKEN_NUMBER;
    }
    if (byte == '"' || byte == '\'') {
        pass_quoted(place);
        return GS_TOKEN_STRING;
    }
    if (pass_long(place)) {
        return GS_TOKEN_STRING;
    }
    const bool is_pair =
        (next == byte && strchr(".:/<>", byte) != NULL) || (next == '=' && strchr("=~<>", byte) != NULL);
    move(place, !is_pair ? 1 : byte == '.' && peek(place, 2) == '.' ? 3 : 2);
    return GS_TOKEN_SYMBOL;
}

struct gs_token gs_token_next(struct gs_slice source, struct gs_token previous) {
    if (previous.end >= source.length) {
        return (struct gs_token){.line = previous.end_line, .end = previous.end, .end_line = previous.end_line};
    }
    struct place place = {source.bytes + previous.end, source.bytes + source.length,
                          previous.end_line > 0 ? previous.end_line : 1};
    skip_blanks(&place);
    const struct place start = place;
    const enum gs_token_kind kind = pass_token(&place);
    return (struct gs_token){kind, gs_slice_make(start.at, (size_t)(place.at - start.at)), start.line,
                             (size_t)(place.at - source.bytes), place.line};
}

bool gs_token_is_any(struct gs_slice text, const char *words) {
    while (*words != '\0') {
        size_t length = 1;
        while (words[length] != ' ' && words[length] != '\0') {
            length++;
        }
        if (length == text.length && (uint8_t)*words == *text.bytes && memcmp(words, text.bytes, length) == 0) {
            return true;
        }
        words += length + (words[length] == ' ' ? 1 : 0);
    }
    return false;
}

int gs_token_priority(struct gs_token token) {
    static const char *const levels[] = {"or", "and", "< > <= >= ~= ==", "|", "~", "&", "<< >>",
                                         "..", "+ -", "* / // %",        "^"};
    int priority = sizeof levels / sizeof *levels;
    while (priority > 0 && !gs_token_is_any(token.text, levels[priority - 1])) {
        priority--;
    }
    return priority;
}

struct gs_slice gs_token_plain_text(struct gs_token token) {
    const bool is_plain = token.kind == GS_TOKEN_STRING && token.text.length > 2 && token.text.bytes[0] != '[' &&
                          memchr(token.text.bytes, '\\', token.text.length) == NULL;
    return is_plain ? gs_slice_make(token.text.bytes + 1, token.text.length - 2) : (struct gs_slice){0};
}

/* Returns NAME if the tokens from `first` on are ("NAME") or "NAME". */
static struct gs_slice literal_argument(struct gs_slice source, struct gs_token first) {
    if (!gs_slice_is(first.text, "(")) {
        return gs_token_plain_text(first);
    }
    const struct gs_token name = gs_token_next(source, first);
    return gs_slice_is(gs_token_next(source, name).text, ")") ? gs_token_plain_text(name) : (struct gs_slice){0};
}

bool gs_require_find_next(struct gs_slice source, struct gs_require *found) {
    struct gs_token token = gs_token_next(source, (struct gs_token){.end = found->end, .end_line = found->line});
    for (bool is_member = false; token.kind != GS_TOKEN_END;) {
        const struct gs_token next = gs_token_next(source, token);
        if (!is_member && gs_slice_is(token.text, "require") && !gs_slice_is(next.text, "=")) { /* not a table's key */
            *found = (struct gs_require){literal_argument(source, next), token.line, token.end};
            return true;
        }
        is_member = gs_token_is_any(token.text, ". :");
        token = next;
    }
    return false;
}

bool gs_token_accepts_warnings(struct gs_slice source, struct gs_token token, int line) {
    static const char mark[] = "-- strict: accept";
    size_t at = token.end < source.length ? token.end : source.length;
    for (int breaks = token.end_line - line; at > 0 && (source.bytes[at - 1] != '\n' || breaks-- > 0);) {
        at--;
    }
    for (; at + strlen(mark) <= source.length && source.bytes[at] != '\n'; at++) {
        if (memcmp(source.bytes + at, mark, strlen(mark)) == 0) {
            return true;
        }
    }
    return false;
}
