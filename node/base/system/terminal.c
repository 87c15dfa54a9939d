#include "node/base/system/terminal.h"

#include <globalstate/codec.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* 0: no character begins here. */
static size_t sequence_length(const uint8_t *bytes, size_t available) {
    size_t length = bytes[0] < 0x80 ? 1 : bytes[0] < 0xE0 ? 2 : bytes[0] < 0xF0 ? 3 : 4;
    return length <= available && gs_utf8_valid(bytes, length) ? length : 0;
}

static uint32_t code_point(const uint8_t *bytes, size_t length) {
    uint32_t code = length == 1 ? bytes[0] : bytes[0] & (0x7FU >> length);
    for (size_t i = 1; i < length; i++) {
        code = code << 6 | (bytes[i] & 0x3FU);
    }
    return code;
}

static bool is_control(uint32_t code) {
    return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
           (code >= 0x2066 && code <= 0x2069);
}

void gs_terminal_escape(struct gs_slice text, struct gs_buffer *out) {
    for (size_t at = 0; at < text.length;) {
        const uint8_t *bytes = text.bytes + at;
        size_t length = sequence_length(bytes, text.length - at);
        if (length == 0) {
            gs_buffer_printf(out, "\\x%02x", bytes[0]);
        } else if (is_control(code_point(bytes, length))) {
            gs_buffer_printf(out, "\\u%04x", (unsigned)code_point(bytes, length));
        } else {
            gs_buffer_append(out, bytes, length);
        }
        at += length > 0 ? length : 1;
    }
}

static void write_and_close(FILE *stream, struct gs_buffer *out) {
    if (out->length > 0) {
        (void)fwrite(out->bytes, 1, out->length, stream);
    }
    gs_buffer_close(out);
}

/* The caller frees the result. */
static char *format_text(const char *format, va_list arguments, size_t *ret_length)
    __attribute__((format(printf, 1, 0)));

static char *format_text(const char *format, va_list arguments, size_t *ret_length) {
    char *text = NULL;
    FILE *memory = open_memstream(&text, ret_length);
    va_list copy;
    va_copy(copy, arguments);
    bool failed = vfprintf(memory, format, copy) < 0;
    va_end(copy);
    if (fclose(memory) != 0 || failed) {
        free(text);
        return NULL;
    }
    return text;
}

/* The text is formatted twice, the second time without the format's control characters. The bytes in which the two
 * results differ are the format's own. */
void gs_print_list(FILE *stream, const char *format, va_list arguments) {
    size_t length = 0;
    size_t masked_length = 0;
    char *mask = strdup(format);
    for (char *at = mask; at != NULL && *at != '\0'; at++) {
        if ((unsigned char)*at < 0x20) {
            *at = '_';
        }
    }
    char *text = format_text(format, arguments, &length);
    char *masked = format_text(mask, arguments, &masked_length);
    if (text != NULL && masked != NULL && length == masked_length) {
        struct gs_buffer out = {0};
        size_t start = 0;
        for (size_t at = 0; at < length; at++) {
            if (text[at] != masked[at]) {
                gs_terminal_escape(gs_slice_make(text + start, at - start), &out);
                gs_buffer_byte(&out, (uint8_t)text[at]);
                start = at + 1;
            }
        }
        gs_terminal_escape(gs_slice_make(text + start, length - start), &out);
        write_and_close(stream, &out);
    }
    free(masked);
    free(text);
    free(mask);
}

void gs_print(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    gs_print_list(stdout, format, arguments);
    va_end(arguments);
}

void gs_print_to(FILE *stream, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    gs_print_list(stream, format, arguments);
    va_end(arguments);
}

void gs_print_lines(FILE *stream, struct gs_slice lines) {
    struct gs_buffer out = {0};
    for (size_t start = 0; start < lines.length;) {
        const uint8_t *end = memchr(lines.bytes + start, '\n', lines.length - start);
        size_t length = end != NULL ? (size_t)(end - lines.bytes) - start : lines.length - start;
        gs_terminal_escape(gs_slice_make(lines.bytes + start, length), &out);
        gs_buffer_text(&out, end != NULL ? "\n" : "");
        start += length + 1;
    }
    write_and_close(stream, &out);
}

void gs_terminal_quote(const char *value, struct gs_buffer *out) {
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/";
    const size_t start = out->length;
    gs_terminal_escape(gs_slice_make(value, strlen(value)), out);
    if (value[strspn(value, plain)] == '\0') {
        return;
    }
    const bool has_controls = out->length - start != strlen(value);
    out->length = start;
    gs_buffer_text(out, has_controls ? "$'" : "'");
    for (; *value != '\0'; value++) {
        if (has_controls && strchr(plain, *value) == NULL) {
            gs_buffer_printf(out, "\\%03o", (unsigned char)*value);
        } else {
            gs_buffer_text(out, *value == '\'' ? "'\\''" : (char[]){*value, '\0'});
        }
    }
    gs_buffer_byte(out, '\'');
}
