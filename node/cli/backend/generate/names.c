#include "node/cli/backend/generate/names.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { CHARACTERS_MAX = 64, SUFFIX_BYTES_MAX = 160, SHORT_HASH_SIZE = 3, HASH_SIZE = 16 };

/* Moves the text into the arena, and closes the buffer. */
static const char *finish(struct gs_buffer *text, struct gs_arena *arena) {
    gs_buffer_byte(text, '\0');
    const char *copy = gs_arena_copy(arena, text->bytes, text->length);
    gs_buffer_close(text);
    return copy;
}

static uint32_t next_character(struct gs_slice text, size_t *at) {
    uint32_t code = text.bytes[(*at)++];
    code &= code >= 0xf0 ? 0x07U : code >= 0xe0 ? 0x0fU : code >= 0xc0 ? 0x1fU : 0x7fU;
    while (*at < text.length && (text.bytes[*at] & 0xc0) == 0x80) {
        code = code << 6 | (text.bytes[(*at)++] & 0x3fU);
    }
    return code;
}

const char *gs_gen_literal(struct gs_slice text, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    uint32_t previous = 0;
    gs_buffer_byte(&out, '"');
    for (size_t at = 0; at < text.length;) {
        const uint32_t code = next_character(text, &at);
        if (code > 0xffff) {
            gs_buffer_printf(&out, "\\u%04x\\u%04x", 0xd800 + ((code - 0x10000) >> 10), 0xdc00 + (code & 0x3ff));
        } else if (code < ' ' || code > '~' || strchr("\"\\<>&@", (int)code) != NULL ||
                   (code == '/' && previous == '*')) {
            gs_buffer_printf(&out, "\\u%04x", code);
        } else {
            gs_buffer_byte(&out, (uint8_t)code);
        }
        previous = code;
    }
    gs_buffer_byte(&out, '"');
    return finish(&out, arena);
}

/* Compilers use different versions of Unicode. These ranges are letters in all of them, and are in normal form C:
 * Latin, Greek, Cyrillic, Hebrew, Arabic, kana, Han and Hangul. */
static bool is_letter(uint32_t code) {
    static const uint32_t ranges[][2] = {
        {'A', 'Z'},       {'a', 'z'},       {0xc0, 0xd6},     {0xd8, 0xf6},     {0xf8, 0x17f},  {0x391, 0x3a1},
        {0x3a3, 0x3ce},   {0x400, 0x45f},   {0x5d0, 0x5ea},   {0x621, 0x63a},   {0x641, 0x64a}, {0x3041, 0x3094},
        {0x30a1, 0x30fa}, {0x30fc, 0x30fc}, {0x4e00, 0x9fa5}, {0xac00, 0xd7a3},
    };
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
        if (code >= ranges[i][0] && code <= ranges[i][1]) {
            return true;
        }
    }
    return false;
}

static void write_hash(struct gs_slice text, size_t size, struct gs_buffer *out) {
    uint8_t hash[HASH_SIZE];
    crypto_generichash(hash, sizeof hash, text.bytes, text.length, NULL, 0);
    gs_buffer_hex(out, hash, size);
}

static const char *make_identifier(struct gs_slice text, size_t hash_size, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    bool begins_word = true;
    for (size_t at = 0, count = 0; at < text.length && count < CHARACTERS_MAX;) {
        const uint32_t code = next_character(text, &at);
        const bool is_digit = code >= '0' && code <= '9';
        if (!is_digit && !is_letter(code)) {
            begins_word = true;
            continue;
        }
        if (code > 'z') {
            gs_buffer_printf(&out, "\\u%04x", code);
        } else {
            gs_buffer_text(&out, is_digit && count == 0 ? "N" : "");
            gs_buffer_byte(&out, (uint8_t)(begins_word && code >= 'a' ? code - 'a' + 'A' : code));
        }
        begins_word = false;
        count++;
    }
    if (out.length == 0) {
        gs_buffer_text(&out, "Name");
        hash_size = hash_size > 0 ? hash_size : SHORT_HASH_SIZE;
    }
    if (hash_size > 0) {
        gs_buffer_text(&out, "_x");
        write_hash(text, hash_size, &out);
    }
    return finish(&out, arena);
}

static int compare_identifiers(const void *a, const void *b) {
    return strcmp((*(struct gs_gen_name *const *)a)->identifier, (*(struct gs_gen_name *const *)b)->identifier);
}

static void hash_duplicates(struct gs_gen_name **names, uint32_t count, size_t hash_size, struct gs_arena *arena) {
    const char *previous = "";
    qsort((void *)names, count, sizeof(struct gs_gen_name *), compare_identifiers);
    for (uint32_t i = 0; i < count; i++) {
        const char *own = names[i]->identifier;
        if (strcmp(own, previous) == 0 || (i + 1 < count && strcmp(own, names[i + 1]->identifier) == 0)) {
            names[i]->identifier = make_identifier(names[i]->text, hash_size, arena);
        }
        previous = own;
    }
}

void gs_gen_names_assign(struct gs_gen_name **names, uint32_t count, struct gs_arena *arena) {
    for (uint32_t i = 0; i < count; i++) {
        names[i]->literal = gs_gen_literal(names[i]->text, arena);
        names[i]->identifier = make_identifier(names[i]->text, 0, arena);
    }
    hash_duplicates(names, count, SHORT_HASH_SIZE, arena);
    hash_duplicates(names, count, HASH_SIZE, arena);
}

const char *gs_gen_nested_suffix(const char *parent, const char *identifier, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    gs_buffer_printf(&out, "%s_%s", parent, identifier);
    const char *whole = finish(&out, arena);
    if (strlen(whole) <= SUFFIX_BYTES_MAX) {
        return whole;
    }
    gs_buffer_text(&out, "_path");
    write_hash(gs_slice_make(whole, strlen(whole)), HASH_SIZE, &out);
    return finish(&out, arena);
}

bool gs_gen_is_listed(const char *words, struct gs_slice word) {
    while (*words != '\0') {
        const size_t length = strcspn(words, " ");
        if (gs_slice_compare(gs_slice_make(words, length), word) == 0) {
            return true;
        }
        words += length + (words[length] == ' ' ? 1 : 0);
    }
    return false;
}
