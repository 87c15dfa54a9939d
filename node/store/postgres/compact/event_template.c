#include "node/store/postgres/compact/event_template.h"

#include "node/store/postgres/copy.h"

#include <stdio.h>

enum { NUMBER = 2, FIRST_TEXT = 128 }; /* markers; the rest of a pattern is ASCII */

static bool is_letter(uint8_t byte) {
    return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
}

static bool is_digit(uint8_t byte) {
    return byte >= '0' && byte <= '9';
}

/* Returns false if there are too many texts. */
static bool add_text(struct gs_event_template *template, struct gs_slice text) {
    uint32_t index = 0;
    while (index < template->text_count && gs_slice_compare(template->texts[index], text) != 0) {
        index++;
    }
    if (index == GS_TEMPLATE_TEXTS_MAX) {
        return false;
    }
    template->texts[index] = text;
    template->text_count += index == template->text_count ? 1 : 0;
    gs_buffer_byte(&template->pattern, (uint8_t)(FIRST_TEXT + index));
    return true;
}

/* Adds a key, a path or the name of an operation, segment by segment. */
static bool add_name(struct gs_event_template *template, struct gs_slice name) {
    bool fits = true;
    for (size_t start = 0, at = 0; fits && at < name.length; start = ++at) {
        bool is_word = true;
        for (; at < name.length && name.bytes[at] != '/'; at++) {
            is_word = is_word && (is_letter(name.bytes[at]) || name.bytes[at] == '_' || name.bytes[at] == '-');
        }
        if (is_word) {
            gs_buffer_append(&template->pattern, name.bytes + start, at - start);
        } else {
            fits = add_text(template, gs_slice_make(name.bytes + start, at - start));
        }
        if (at < name.length) {
            gs_buffer_byte(&template->pattern, '/');
        }
    }
    return fits;
}

/* The string with its quotation marks, or the number or literal, that begins at `at`; otherwise that one byte. */
static struct gs_slice next_token(const uint8_t *at, const uint8_t *end) {
    const uint8_t *after = at + 1;
    if (*at == '"') {
        while (after < end - 1 && *after != '"') {
            after += *after == '\\' && after < end - 2 ? 2 : 1;
        }
        after++;
    } else if (*at == '-' || is_digit(*at) || is_letter(*at)) {
        while (after < end && *after != ',' && *after != '}' && *after != ']' && *after != GS_TEMPLATE_SEPARATOR) {
            after++;
        }
    }
    return gs_slice_make(at, (size_t)(after - at));
}

bool gs_event_template_split(struct gs_event_template *template, struct gs_slice json, struct gs_slice id) {
    const uint8_t *end = json.bytes + json.length;
    bool fits = json.length <= GS_TEMPLATE_JSON_MAX;
    bool is_in_ops = true;
    bool expects_name = false; /* the next string is the "op" or "path" of an operation */
    int depth = 0;
    template->pattern.length = template->numbers.length = 0;
    template->texts[0] = id;
    template->text_count = 1;
    for (const uint8_t *at = json.bytes; fits && at < end;) {
        const struct gs_slice token = next_token(at, end);
        const uint8_t first = *at;
        at += token.length;
        if (first == '"') {
            const struct gs_slice text = gs_slice_make(token.bytes + 1, token.length - 2);
            const bool is_key = at < end && *at == ':';
            gs_buffer_byte(&template->pattern, '"');
            fits = is_key || expects_name ? add_name(template, text) : add_text(template, text);
            gs_buffer_byte(&template->pattern, '"');
            expects_name = is_key && is_in_ops && depth == 2 && (gs_slice_is(text, "op") || gs_slice_is(text, "path"));
        } else if (is_letter(first)) {
            fits = add_text(template, token);
        } else if (first == '-' || is_digit(first)) {
            gs_buffer_append(&template->numbers, token.bytes, token.length);
            gs_buffer_byte(&template->numbers, ',');
            gs_buffer_byte(&template->pattern, NUMBER);
        } else {
            depth += first == '[' || first == '{' ? 1 : first == ']' || first == '}' ? -1 : 0;
            is_in_ops = is_in_ops && first != GS_TEMPLATE_SEPARATOR;
            expects_name = expects_name && first == ':';
            gs_buffer_byte(&template->pattern, first);
        }
    }
    return fits;
}

void gs_event_template_put(const struct gs_event_template *template, struct gs_buffer *row) {
    struct gs_buffer text = {0};
    uint32_t last_number = template->text_count; /* the numbers follow the texts */
    for (size_t i = 0; i <= template->pattern.length; i++) {
        const uint8_t byte = i < template->pattern.length ? template->pattern.bytes[i] : GS_TEMPLATE_SEPARATOR;
        if (byte == GS_TEMPLATE_SEPARATOR && text.length == 0) {
            gs_pg_put_null(row);
        } else if (byte == GS_TEMPLATE_SEPARATOR) {
            gs_pg_put_bytes(row, gs_slice_make(text.bytes, text.length));
            text.length = 0;
        } else if (byte == NUMBER || byte >= FIRST_TEXT) {
            char reference[16];
            const uint32_t argument = byte == NUMBER ? ++last_number : byte - FIRST_TEXT + 1U;
            gs_buffer_append(&text, reference, (size_t)snprintf(reference, sizeof reference, "%%%u$s", argument));
        } else {
            gs_buffer_byte(&text, byte);
        }
    }
    gs_buffer_close(&text);
}

void gs_event_template_close(struct gs_event_template *template) {
    gs_buffer_close(&template->pattern);
    gs_buffer_close(&template->numbers);
}
