#include "node/script/syntax.h"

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

int gs_syntax_find_forbidden(struct gs_slice text, const char **ret_reason) {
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
        } else if (byte == '^' && !squares(place)) {
            *ret_reason = "only \"^ 2\" is allowed, because other powers are not exact on every machine: multiply, or "
                          "use math.sqrt";
            return place.line;
        } else if (!pass_long(&place)) {
            move(&place, 1);
        }
    }
    return 0;
}
