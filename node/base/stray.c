#define _GNU_SOURCE /* memmem */
#include "node/base/stray.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <string.h>

static bool begins_with(struct gs_slice value, const char *text) {
    return value.length >= strlen(text) && memcmp(value.bytes, text, strlen(text)) == 0;
}

static bool ends_with(struct gs_slice value, const char *text) {
    return value.length >= strlen(text) && memcmp(value.bytes + value.length - strlen(text), text, strlen(text)) == 0;
}

static bool contains(struct gs_slice value, const char *text) {
    return value.length > 0 && memmem(value.bytes, value.length, text, strlen(text)) != NULL;
}

struct gs_slice gs_stray_skip(struct gs_slice value) {
    value = gs_text_skip_mark(value);
    while (ends_with(value, "\r") || ends_with(value, "\n")) {
        value.length--;
    }
    return value;
}

void gs_stray_trim(char *value) {
    const struct gs_slice kept = gs_stray_skip(gs_slice_make(value, strlen(value)));
    memmove(value, kept.bytes, kept.length);
    value[kept.length] = '\0';
}

bool gs_stray_is_quoted(struct gs_slice value) {
    static const char *const quotes[][2] = {{"\"", "\""},         {"'", "'"},           {"\u201c", "\u201d"},
                                            {"\u2018", "\u2019"}, {"\u201e", "\u201c"}, {"\u00ab", "\u00bb"}};
    for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++) {
        if (value.length > 1 && begins_with(value, quotes[i][0]) && ends_with(value, quotes[i][1])) {
            return true;
        }
    }
    return false;
}

/* UTF-8 has the order of its code points, so bytes can be compared with a range. LF is not included. */
static bool begins_invisibly(struct gs_slice text) {
    static const char *const ranges[][2] = {{"\x01", "\t"},         {"\v", "\x1f"},       {"\x7f", "\x7f"},
                                            {"\xc2\x80", "\u00a0"}, {"\u00ad", "\u00ad"}, {"\u2000", "\u200f"},
                                            {"\u2028", "\u202f"},   {"\u205f", "\u206f"}, {"\u3000", "\u3000"}};
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
        const size_t length = strlen(ranges[i][0]);
        if (text.length >= length && memcmp(text.bytes, ranges[i][0], length) >= 0 &&
            memcmp(text.bytes, ranges[i][1], length) <= 0) {
            return true;
        }
    }
    return false;
}

static const char *describe(struct gs_slice value) {
    static const struct {
        bool (*has)(struct gs_slice value, const char *text);
        const char *text, *phrase;
    } strays[] = {
        {begins_with, " ", "begins with a space"},
        {ends_with, " ", "ends with a space"},
        {begins_with, "\n", "begins with a line break"},
        {contains, " #", "contains a comment (\" #\"), which needs a line of its own"},
        {begins_with, "# ", "begins with a comment"},
        {contains, "\n#", "contains a comment"},
        {contains, "\t", "contains a tab"},
        {contains, "\r", "contains a carriage return (CR)"},
        {contains, "\u00a0", "contains a no-break space"},
        {contains, "\u200b", "contains a zero-width space"},
        {contains, "\ufeff", "contains a byte-order mark"},
    };
    for (size_t i = 0; i < sizeof strays / sizeof strays[0]; i++) {
        if (strays[i].has(value, strays[i].text)) {
            return strays[i].phrase;
        }
    }
    for (size_t i = 0; i < value.length; i++) {
        if (begins_invisibly(gs_slice_make(value.bytes + i, value.length - i))) {
            return "contains an invisible or control character";
        }
    }
    return gs_stray_is_quoted(value) ? "is enclosed in quotes" : NULL;
}

const char *gs_stray_describe(struct gs_slice value) {
    if (contains(value, "\n")) {
        return "has more than one line";
    }
    if (contains(value, "\xa0") && !gs_utf8_valid(value.bytes, value.length)) {
        return "contains a no-break space of Latin-1";
    }
    const bool has_quoted_item = contains(value, ",\"") || contains(value, ", \"") || contains(value, "\",") ||
                                 contains(value, ",'") || contains(value, ", '") || contains(value, "',");
    return has_quoted_item ? "has an item in quotes" : describe(value);
}

const char *gs_stray_describe_secret(struct gs_slice secret) {
    return gs_utf8_valid(secret.bytes, secret.length) ? describe(secret) : NULL;
}

const char *gs_stray_describe_id(struct gs_slice id) {
    const char *stray = gs_stray_describe(id);
    for (const char *mark = "\"'`,;[]"; stray == NULL && id.length > 0 && *mark != '\0'; mark++) {
        stray =
            memchr(id.bytes, *mark, id.length) != NULL ? "contains a quote, a comma, a semicolon or a bracket" : NULL;
    }
    return stray;
}
