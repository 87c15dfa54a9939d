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
    static const char *const quotes[][2] = {{"\"", "\""}, {"'", "'"}, {"\u201c", "\u201d"}, {"\u2018", "\u2019"}};
    for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++) {
        if (value.length > 1 && begins_with(value, quotes[i][0]) && ends_with(value, quotes[i][1])) {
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
        {contains, "\t", "contains a tab"},
        {contains, "\r", "contains a carriage return (CR)"},
        {contains, "\u00a0", "contains a no-break space"},
        {contains, "\u200b", "contains a zero-width space"},
        {contains, "\u200e", "contains a left-to-right mark"},
        {contains, "\u202a", "contains a left-to-right embedding"},
        {contains, "\u2060", "contains a word joiner"},
        {contains, "\ufeff", "contains a byte-order mark"},
    };
    for (size_t i = 0; i < sizeof strays / sizeof strays[0]; i++) {
        if (strays[i].has(value, strays[i].text)) {
            return strays[i].phrase;
        }
    }
    for (size_t i = 0; i < value.length; i++) {
        if ((value.bytes[i] < ' ' && value.bytes[i] != '\n') || value.bytes[i] == 0x7f) {
            return "contains a control character";
        }
    }
    return gs_stray_is_quoted(value) ? "is enclosed in quotes" : NULL;
}

const char *gs_stray_describe(struct gs_slice value) {
    return contains(value, "\n") ? "has more than one line" : describe(value);
}

const char *gs_stray_describe_secret(struct gs_slice secret) {
    return gs_utf8_valid(secret.bytes, secret.length) ? describe(secret) : NULL;
}

const char *gs_stray_describe_id(struct gs_slice id) {
    const char *stray = gs_stray_describe(id);
    for (const char *mark = "\"'`,;"; stray == NULL && id.length > 0 && *mark != '\0'; mark++) {
        if (id.bytes[0] == (uint8_t)*mark || id.bytes[id.length - 1] == (uint8_t)*mark) {
            stray = "begins or ends with a quote, a comma or a semicolon";
        }
    }
    return stray;
}
