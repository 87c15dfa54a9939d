#include "node/store/postgres/compact/phrases.h"

#include <string.h>

/* The bytes 1, 2, 3 … stand for these phrases, because JSON text has no control characters. Stored rows depend on the
 * order. Each phrase begins with a brace or a quotation mark, and precedes its own prefixes. */
static const char *const phrases[] = {
    "{\"op\":\"increment\",\"path\":\"",
    "{\"op\":\"set\",\"path\":\"",
    "{\"op\":\"",
    "\",\"path\":\"",
    "\",\"by\":",
    "\",\"value\":",
};

static bool begins_with(const uint8_t *at, const uint8_t *end, const char *text) {
    const size_t length = strlen(text);
    return (size_t)(end - at) >= length && memcmp(at, text, length) == 0;
}

/* The byte for the phrase that begins at `at`, or 0. */
static uint8_t find_phrase(const uint8_t *at, const uint8_t *end) {
    for (size_t i = 0; (*at == '{' || *at == '"') && i < sizeof phrases / sizeof phrases[0]; i++) {
        if (begins_with(at, end, phrases[i])) {
            return (uint8_t)(i + 1);
        }
    }
    return 0;
}

void gs_pg_pack_phrases(struct gs_buffer *json) {
    const uint8_t *end = json->bytes + json->length;
    size_t length = 0;
    for (const uint8_t *at = json->bytes; at < end;) {
        if (*at == '\\') { /* an escape, which is copied with its next byte */
            json->bytes[length++] = *at++;
            json->bytes[length++] = *at++;
            continue;
        }
        const uint8_t phrase = find_phrase(at, end);
        json->bytes[length++] = phrase != 0 ? phrase : *at;
        at += phrase != 0 ? strlen(phrases[phrase - 1]) : 1;
    }
    json->length = length;
}
