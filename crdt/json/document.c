#include <globalstate/json_document.h>

#include "crdt/base/integer_text.h"

#include <globalstate/json.h>

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { FORMATTED_MAX = 256 };

static void fail(struct gs_buffer *out, int error) {
    out->failed = out->failed != 0 ? out->failed : error;
}

/* Every JSON text ends with one of these, and neither a bracket that opens nor a colon or comma is among them. */
static bool ends_value(uint8_t byte) {
    return byte == '"' || byte == '}' || byte == ']' || (byte >= '0' && byte <= '9') || byte == 'e' /* true, false */
           || byte == 'l' /* null */;
}

void gs_json_name(struct gs_buffer *out, const char *name) {
    if (out->length > 0 && ends_value(out->bytes[out->length - 1])) {
        gs_buffer_byte(out, ',');
    }
    if (name != NULL) {
        size_t length = strlen(name);
        uint8_t *to = gs_buffer_reserve(out, length + 3);
        if (to != NULL) {
            to[0] = '"';
            memcpy(to + 1, name, length + 1);
            to[length + 1] = '"';
            to[length + 2] = ':';
        }
    }
}

void gs_json_key(struct gs_buffer *out, struct gs_slice key) {
    gs_json_slice(out, NULL, key);
    gs_buffer_byte(out, ':');
}

void gs_json_object(struct gs_buffer *out, const char *name) {
    gs_json_name(out, name);
    gs_buffer_byte(out, '{');
}

void gs_json_end_object(struct gs_buffer *out) {
    gs_buffer_byte(out, '}');
}

void gs_json_array(struct gs_buffer *out, const char *name) {
    gs_json_name(out, name);
    gs_buffer_byte(out, '[');
}

void gs_json_end_array(struct gs_buffer *out) {
    gs_buffer_byte(out, ']');
}

void gs_json_null(struct gs_buffer *out, const char *name) {
    gs_json_name(out, name);
    gs_buffer_text(out, "null");
}

void gs_json_bool(struct gs_buffer *out, const char *name, bool value) {
    gs_json_name(out, name);
    gs_buffer_text(out, value ? "true" : "false");
}

void gs_json_int(struct gs_buffer *out, const char *name, int64_t value) {
    gs_json_name(out, name);
    gs_buffer_integer(out, value);
}

void gs_json_uint(struct gs_buffer *out, const char *name, uint64_t value) {
    gs_json_name(out, name);
    gs_buffer_number(out, value);
}

void gs_json_decimal(struct gs_buffer *out, const char *name, double value, int decimals) {
    gs_json_name(out, name);
    if (isfinite(value)) {
        gs_buffer_printf(out, "%.*f", decimals, value);
    } else {
        fail(out, GS_EINVAL);
    }
}

void gs_json_text(struct gs_buffer *out, const char *name, const char *text) {
    if (text == NULL) {
        gs_json_null(out, name);
        return;
    }
    gs_json_slice(out, name, gs_slice_make(text, strlen(text)));
}

void gs_json_slice(struct gs_buffer *out, const char *name, struct gs_slice text) {
    gs_json_name(out, name);
    gs_json_write_string(text.bytes, text.length, out);
}

void gs_json_format(struct gs_buffer *out, const char *name, const char *format, ...) {
    char text[FORMATTED_MAX];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (length < 0 || length >= FORMATTED_MAX) {
        fail(out, GS_EINVAL);
        return;
    }
    gs_json_slice(out, name, gs_slice_make(text, (size_t)length));
}

void gs_json_hex(struct gs_buffer *out, const char *name, const void *bytes, size_t length) {
    gs_json_open_text(out, name);
    gs_buffer_hex(out, bytes, length);
    gs_json_close_text(out);
}

void gs_json_time(struct gs_buffer *out, const char *name, uint64_t ms) {
    gs_json_clock(out, name, gs_hlc_from_ms(ms));
}

void gs_json_clock(struct gs_buffer *out, const char *name, gs_hlc clock) {
    char text[25];
    gs_hlc_format(clock, text);
    gs_json_open_text(out, name);
    gs_buffer_text(out, text);
    gs_json_close_text(out);
}

void gs_json_value(struct gs_buffer *out, const char *name, struct gs_slice value) {
    if (value.length == 0) {
        gs_json_null(out, name);
        return;
    }
    gs_json_name(out, name);
    gs_json_write(value, out);
}

void gs_json_raw(struct gs_buffer *out, const char *name, struct gs_slice json) {
    if (json.length == 0) {
        gs_json_null(out, name);
        return;
    }
    gs_json_name(out, name);
    gs_buffer_append(out, json.bytes, json.length);
}

void gs_json_open_text(struct gs_buffer *out, const char *name) {
    gs_json_name(out, name);
    gs_buffer_byte(out, '"');
}

void gs_json_close_text(struct gs_buffer *out) {
    gs_buffer_byte(out, '"');
}

void gs_json_close_key(struct gs_buffer *out) {
    gs_buffer_append(out, "\":", 2);
}
