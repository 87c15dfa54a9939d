#include "text.h"

#include <globalstate/error.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void gs_text_clear(struct gs_text *text) {
    text->length = 0;
    text->failed = false;
    if (text->bytes != NULL) {
        text->bytes[0] = '\0';
    }
}

int gs_text_append(struct gs_text *text, const char *bytes, size_t length) {
    if (text->bytes == NULL || text->capacity - text->length <= length) {
        size_t capacity = (text->length + length + 1) * 2;
        char *grown = realloc(text->bytes, capacity);
        if (grown == NULL) {
            text->failed = true;
            return GS_ENOMEM;
        }
        text->bytes = grown;
        text->capacity = capacity;
    }
    if (length > 0) {
        memcpy(text->bytes + text->length, bytes, length);
    }
    text->length += length;
    text->bytes[text->length] = '\0';
    return 0;
}

int gs_text_set(struct gs_text *text, const char *value) {
    struct gs_text fresh = {0};
    if (gs_text_append(&fresh, value, value != NULL ? strlen(value) : 0) != 0) {
        return GS_ENOMEM;
    }
    free(text->bytes);
    *text = fresh;
    return 0;
}

const char *gs_text_or_empty(const struct gs_text *text) {
    return text->bytes != NULL ? text->bytes : "";
}

void gs_text_add(struct gs_text *text, const char *value) {
    gs_text_append(text, value, strlen(value));
}

void gs_text_add_integer(struct gs_text *text, int64_t value) {
    char digits[24];
    snprintf(digits, sizeof digits, "%" PRId64, value);
    gs_text_add(text, digits);
}

static bool is_plain_in_json(unsigned char c) {
    return c >= ' ' && c != '"' && c != '\\';
}

static bool is_plain_in_url(unsigned char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}

/* Writes each byte that is not plain as `escape` and two hexadecimal digits. */
static void add_encoded(struct gs_text *text, const char *value, bool (*is_plain)(unsigned char c),
                        const char *escape) {
    while (*value != '\0') {
        size_t length = 0;
        while (is_plain((unsigned char)value[length])) {
            length++;
        }
        gs_text_append(text, value, length);
        value += length;
        if (*value != '\0') {
            char code[8];
            snprintf(code, sizeof code, "%s%02X", escape, (unsigned char)*value++);
            gs_text_add(text, code);
        }
    }
}

void gs_text_add_quoted(struct gs_text *text, const char *before, const char *value) {
    gs_text_add(text, before);
    gs_text_add(text, "\"");
    add_encoded(text, value, is_plain_in_json, "\\u00");
    gs_text_add(text, "\"");
}

void gs_text_add_escaped(struct gs_text *text, const char *before, const char *value) {
    gs_text_add(text, before);
    add_encoded(text, value, is_plain_in_url, "%");
}

uint64_t gs_text_hash(const char *text, size_t length) {
    uint64_t hash = 0xcbf29ce484222325; /* FNV-1a */
    for (size_t i = 0; i < length; i++) {
        hash = (hash ^ (uint8_t)text[i]) * 0x100000001b3;
    }
    return hash;
}

bool gs_text_starts_with(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool gs_text_is_printable(const char *text) {
    while (text != NULL && *text >= ' ' && *text <= '~') {
        text++;
    }
    return text == NULL || *text == '\0';
}
