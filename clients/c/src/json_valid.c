/* Validates an application's JSON text (RFC 8259) before the client embeds it in a larger message. Each skip function
 * returns the position after its element, or NULL if the element is malformed. */
#include "json.h"

#include <string.h>

static const char *skip_blanks(const char *at) {
    return at + strspn(at, " \t\r\n");
}

static const char *skip_digits(const char *at) {
    size_t count = strspn(at, "0123456789");
    return count > 0 ? at + count : NULL;
}

static const char *skip_number(const char *at) {
    at += *at == '-';
    at = *at == '0' ? at + 1 : skip_digits(at);
    if (at != NULL && *at == '.') {
        at = skip_digits(at + 1);
    }
    if (at != NULL && (*at == 'e' || *at == 'E')) {
        at = skip_digits(at + (at[1] == '+' || at[1] == '-' ? 2 : 1));
    }
    return at;
}

static const char *skip_multibyte(const char *at) {
    static const uint32_t lowest[] = {0, 0x80, 0x800, 0x10000};
    uint8_t first = (uint8_t)*at++;
    size_t more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    uint32_t point = first & (0x3fU >> more);
    for (size_t i = 0; i < more; i++, at++) {
        if (((uint8_t)*at & 0xc0) != 0x80) {
            return NULL;
        }
        point = point << 6 | ((uint8_t)*at & 0x3fU);
    }
    bool is_surrogate = point >= 0xd800 && point <= 0xdfff;
    return first >= 0xc0 && first < 0xf8 && point >= lowest[more] && point <= 0x10ffff && !is_surrogate ? at : NULL;
}

static const char *skip_escape(const char *at) {
    if (at[1] != 'u') {
        return at[1] != '\0' && strchr("\"\\/bfnrt", at[1]) != NULL ? at + 2 : NULL;
    }
    return strspn(at + 2, "0123456789abcdefABCDEF") >= 4 ? at + 6 : NULL;
}

static const char *skip_string(const char *at) {
    at = *at == '"' ? at + 1 : NULL;
    while (at != NULL && *at != '"') {
        uint8_t c = (uint8_t)*at;
        at = c < ' ' ? NULL : c == '\\' ? skip_escape(at) : c >= 0x80 ? skip_multibyte(at) : at + 1;
    }
    return at != NULL ? at + 1 : NULL;
}

static const char *skip_name(const char *at) {
    at = skip_string(skip_blanks(at));
    at = at != NULL ? skip_blanks(at) : NULL;
    return at != NULL && *at == ':' ? at + 1 : NULL;
}

static const char *skip_value(const char *at, int depth);

static const char *skip_container(const char *at, int depth) {
    char close = *at == '{' ? '}' : ']';
    if (*skip_blanks(at + 1) == close) {
        return skip_blanks(at + 1) + 1;
    }
    do {
        at = close == '}' ? skip_name(at + 1) : at + 1;
        at = at != NULL ? skip_value(at, depth) : NULL;
    } while (at != NULL && *at == ',');
    return at != NULL && *at == close ? at + 1 : NULL;
}

/* Also skips the white space around the value. */
static const char *skip_value(const char *at, int depth) {
    at = skip_blanks(at);
    if (*at == '{' || *at == '[') {
        at = depth > 0 ? skip_container(at, depth - 1) : NULL;
    } else if (*at == 't' || *at == 'f' || *at == 'n') {
        const char *word = *at == 't' ? "true" : *at == 'f' ? "false" : "null";
        at = gs_text_starts_with(at, word) ? at + strlen(word) : NULL;
    } else {
        at = *at == '"' ? skip_string(at) : skip_number(at);
    }
    return at != NULL ? skip_blanks(at) : NULL;
}

bool gs_json_is_valid(const char *json, int depth_max) {
    const char *end = skip_value(json, depth_max);
    return end != NULL && *end == '\0';
}
