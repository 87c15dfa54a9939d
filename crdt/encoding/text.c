#include "utf8.h"

#include <globalstate/json.h>
#include <globalstate/text.h>

#include <stdio.h>
#include <string.h>

/* Longer marks come first: the mark of UTF-32LE begins with that of UTF-16LE. */
static const struct encoding {
    const char *name;
    const char *mark;
    size_t mark_length;
    const char *zeros; /* which of the first four bytes of ASCII text are zero; NULL for UTF-8 */
} encodings[] = {
    {"UTF-8", "\xef\xbb\xbf", 3, NULL},      {"UTF-32LE", "\xff\xfe\0\0", 4, "x000"},
    {"UTF-32BE", "\0\0\xfe\xff", 4, "000x"}, {"UTF-16LE", "\xff\xfe", 2, "x0x0"},
    {"UTF-16BE", "\xfe\xff", 2, "0x0x"},
};

enum { ENCODING_COUNT = sizeof encodings / sizeof encodings[0], PATTERN_BYTES = 4 };

static bool has_mark(struct gs_slice text, const struct encoding *encoding) {
    return text.length >= encoding->mark_length && memcmp(text.bytes, encoding->mark, encoding->mark_length) == 0;
}

static bool has_zeros(struct gs_slice text, const struct encoding *encoding) {
    bool matches = text.length >= PATTERN_BYTES;
    for (size_t i = 0; i < PATTERN_BYTES && matches; i++) {
        matches = (text.bytes[i] == 0) == (encoding->zeros[i] == '0');
    }
    return matches;
}

const char *gs_text_mark(struct gs_slice text, size_t *ret_length) {
    for (size_t i = 0; i < ENCODING_COUNT; i++) {
        if (has_mark(text, &encodings[i])) {
            *ret_length = encodings[i].mark_length;
            return encodings[i].name;
        }
    }
    return NULL;
}

const char *gs_text_wide_encoding(struct gs_slice text) {
    for (size_t i = 1; i < ENCODING_COUNT; i++) {
        if (has_mark(text, &encodings[i]) || has_zeros(text, &encodings[i])) {
            return encodings[i].name;
        }
    }
    return NULL;
}

struct gs_slice gs_text_skip_mark(struct gs_slice text) {
    size_t length = encodings[0].mark_length;
    return has_mark(text, &encodings[0]) ? gs_slice_make(text.bytes + length, text.length - length) : text;
}

int gs_text_refuse_wide(struct gs_slice text, const char *subject, struct gs_problem *problem) {
    const char *name = gs_text_wide_encoding(text);
    return name == NULL
               ? 0
               : gs_problem_set(problem, GS_EUTF8, NULL, "%s is encoded as %s; it must be UTF-8", subject, name);
}

void gs_text_explain(struct gs_slice text, struct gs_problem *problem) {
    size_t at = 0;
    while (problem != NULL && at < text.length) {
        size_t size = gs_utf8_sequence(text.bytes + at, text.length - at);
        if (size == 0) {
            size_t used = strlen(problem->detail);
            snprintf(problem->detail + used, sizeof problem->detail - used,
                     "; byte %zu (0x%02X) is not UTF-8: the encoding may be Latin-1 or Windows-1252", at,
                     (unsigned)text.bytes[at]);
            return;
        }
        at += size;
    }
}

int gs_text_parse_json(struct gs_slice text, int depth_max, struct gs_buffer *out, struct gs_problem *problem) {
    text = gs_text_skip_mark(text);
    int error = gs_json_parse((const char *)text.bytes, text.length, depth_max, out, problem);
    if (error != GS_EJSON && error != GS_EUTF8) {
        return error;
    }
    if (gs_text_refuse_wide(text, "the JSON text", problem) != 0) {
        return GS_EUTF8;
    }
    gs_text_explain(text, problem);
    return error;
}
