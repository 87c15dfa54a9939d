#include "node/script/syntax.h"

#include "node/script/requires.h"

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

static void pass_comment(struct place *place) {
    move(place, 2);
    if (!pass_long(place)) {
        const uint8_t *end = memchr(place->at, '\n', (size_t)(place->end - place->at));
        place->at = end == NULL ? place->end : end;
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
            pass_comment(&place);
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
    while (isspace(peek(place, 0))) {
        move(place, 1);
    }
}

/* Returns NAME if the text continues with ("NAME") or "NAME". */
static struct gs_slice literal_argument(struct place place) {
    skip_blanks(&place);
    const bool has_parentheses = peek(&place, 0) == '(';
    move(&place, has_parentheses ? 1 : 0);
    skip_blanks(&place);
    const uint8_t *start = place.at;
    if (peek(&place, 0) == '"' || peek(&place, 0) == '\'') {
        pass_quoted(&place);
    }
    const size_t length = (size_t)(place.at - start);
    skip_blanks(&place);
    const bool is_plain =
        length > 2 && memchr(start, '\\', length) == NULL && (!has_parentheses || peek(&place, 0) == ')');
    return is_plain ? gs_slice_make(start + 1, length - 2) : (struct gs_slice){0};
}

/* Skips a name together with the members that follow it, so that `op.require` is one word. */
static struct gs_slice read_word(struct place *place) {
    const uint8_t *start = place->at;
    for (int byte = peek(place, 0);
         isalnum(byte) || byte == '_' || ((byte == '.' || byte == ':') && isalpha(peek(place, 1)));
         byte = peek(place, 0)) {
        move(place, 1);
    }
    return gs_slice_make(start, (size_t)(place->at - start));
}

bool gs_require_find_next(struct gs_slice source, struct gs_require *found) {
    if (found->end >= source.length) {
        return false;
    }
    struct place place = {source.bytes + found->end, source.bytes + source.length, found->line > 0 ? found->line : 1};
    while (place.at < place.end) {
        const int byte = peek(&place, 0);
        if (byte == '-' && peek(&place, 1) == '-') {
            pass_comment(&place);
        } else if (byte == '"' || byte == '\'') {
            pass_quoted(&place);
        } else if (!isalpha(byte) && byte != '_') {
            move(&place, pass_long(&place) ? 0 : 1);
        } else if (gs_slice_is(read_word(&place), "require")) {
            *found = (struct gs_require){literal_argument(place), place.line, (size_t)(place.at - source.bytes)};
            skip_blanks(&place);
            if (peek(&place, 0) != '=') { /* otherwise it is the key of a table */
                return true;
            }
        }
    }
    return false;
}
