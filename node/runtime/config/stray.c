#include "node/runtime/config/stray.h"

#include "node/store/engine.h"

#include <string.h>
#include <unistd.h>

static bool begins_with(struct gs_slice value, const char *text) {
    return value.length >= strlen(text) && memcmp(value.bytes, text, strlen(text)) == 0;
}

static bool ends_with(struct gs_slice value, const char *text) {
    return value.length >= strlen(text) && memcmp(value.bytes + value.length - strlen(text), text, strlen(text)) == 0;
}

/* Removes one accidental character, or one pair of quotes, and returns its description or NULL. */
static const char *strip_once(struct gs_slice *text) {
    const struct gs_slice value = *text;
    static const struct {
        const char *text, *phrase;
    } invisible[] = {
        {"\r", "begins or ends with a carriage return (CR)"},
        {"\n", "begins or ends with a line break"},
        {" ", "begins or ends with a space"},
        {"\t", "begins or ends with a tab"},
        {"\u00a0", "begins or ends with a no-break space"},
        {"\u200b", "begins or ends with a zero-width space"},
        {"\ufeff", "begins or ends with a byte-order mark"},
    };
    static const char *const quotes[][2] = {{"\"", "\""}, {"'", "'"}, {"\u201c", "\u201d"}, {"\u2018", "\u2019"}};
    for (size_t i = 0; i < sizeof invisible / sizeof invisible[0]; i++) {
        if (begins_with(value, invisible[i].text) || ends_with(value, invisible[i].text)) {
            const size_t length = strlen(invisible[i].text);
            *text =
                gs_slice_make(value.bytes + (ends_with(value, invisible[i].text) ? 0 : length), value.length - length);
            return invisible[i].phrase;
        }
    }
    for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++) {
        if (value.length > 1 && begins_with(value, quotes[i][0]) && ends_with(value, quotes[i][1])) {
            *text = gs_slice_make(value.bytes + strlen(quotes[i][0]), value.length - (2 * strlen(quotes[i][0])));
            return "is enclosed in quotes";
        }
    }
    return NULL;
}

const char *gs_stray_describe(struct gs_slice value) {
    return strip_once(&value);
}

struct gs_slice gs_stray_strip(struct gs_slice value) {
    while (strip_once(&value) != NULL) {
    }
    return value;
}

void gs_stray_trim(char *value, bool is_list) {
    if (strchr(value, '\r') == NULL || access(gs_store_file(value) != NULL ? gs_store_file(value) : value, F_OK) == 0) {
        return;
    }
    char *to = value;
    for (const char *at = value; *at != '\0';) {
        const size_t length = *at == '\r' ? strspn(at, "\r\n") : 0;
        if (length > 0 && (at[length] == '\0' || (is_list && strchr(", ", at[length]) != NULL))) {
            at += length;
        } else {
            *to++ = *at++;
        }
    }
    *to = '\0';
}

struct gs_slice gs_stray_without_cr(const char *secret) {
    enum { SECRET_BYTES_MIN = 32 };
    const struct gs_slice whole = gs_slice_make(secret, strlen(secret));
    const size_t ending = ends_with(whole, "\r\n") ? 2 : ends_with(whole, "\r") ? 1 : 0;
    return gs_slice_make(secret, whole.length - (whole.length >= SECRET_BYTES_MIN + ending ? ending : 0));
}
