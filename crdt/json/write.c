#include "crdt/base/integer_text.h"
#include "crdt/encoding/number.h"

#include <globalstate/json.h>

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Deeper than any state: a path's names, a value at its end, and what a response wraps around them. */
enum { DEPTH_MAX = 64 };

static void fail(struct gs_buffer *out, int error) {
    out->failed = out->failed != 0 ? out->failed : error;
}

/* gs_buffer_byte without the call, which costs more than the byte. */
static inline void put(struct gs_buffer *out, uint8_t byte) {
    if (out->failed == 0 && out->length < out->capacity) {
        out->bytes[out->length++] = byte;
    } else {
        gs_buffer_byte(out, byte);
    }
}

/* True if no byte of the word needs an escape or lies outside ASCII. */
static inline bool is_plain(uint64_t word) {
    const uint64_t ones = UINT64_MAX / 0xFF;
    return ((word | (word - ones * ' ') | ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones)) &
            ones * 0x80) == 0;
}

/* Most strings are plain, and fit into the buffer. This appends such a string, and returns false for any other. */
static inline bool write_plain_string(const uint8_t *at, size_t length, struct gs_buffer *out) {
    if (length == 0 || out->failed != 0 || out->capacity - out->length < length + 2) {
        return false;
    }
    uint8_t *to = out->bytes + out->length + 1;
    uint64_t word = 0;
    if (length < sizeof(uint32_t)) {
        to[0] = at[0];
        to[length / 2] = at[length / 2];
        to[length - 1] = at[length - 1];
        word = UINT64_C(0x2020202020000000) | (uint64_t)at[0] << 16 | (uint64_t)at[length / 2] << 8 | at[length - 1];
    } else if (length < sizeof word) { /* here and below, the last part overlaps the one before it */
        uint32_t halves[2];
        memcpy(&halves[0], at, sizeof *halves);
        memcpy(&halves[1], at + length - sizeof *halves, sizeof *halves);
        memcpy(to, &halves[0], sizeof *halves);
        memcpy(to + length - sizeof *halves, &halves[1], sizeof *halves);
        word = (uint64_t)halves[0] << 32 | halves[1];
    } else {
        for (size_t i = 0; i + sizeof word < length; i += sizeof word) {
            memcpy(&word, at + i, sizeof word);
            memcpy(to + i, &word, sizeof word);
            if (!is_plain(word)) {
                return false;
            }
        }
        memcpy(&word, at + length - sizeof word, sizeof word);
        memcpy(to + length - sizeof word, &word, sizeof word);
    }
    to[-1] = to[length] = '"';
    out->length += is_plain(word) ? length + 2 : 0;
    return is_plain(word);
}

void gs_json_write_string(const void *bytes, size_t length, struct gs_buffer *out) {
    static const char escapes[32] = {['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'};
    const uint8_t *at = bytes;
    size_t run = 0; /* where the bytes begin that are copied as they are */
    if (write_plain_string(at, length, out)) {
        return;
    }
    gs_buffer_byte(out, '"');
    for (size_t i = 0; i < length; i++) {
        uint8_t byte = at[i];
        if (byte >= 0x20 && byte != '"' && byte != '\\') {
            continue;
        }
        gs_buffer_append(out, at + run, i - run);
        run = i + 1;
        if (byte >= 0x20 || escapes[byte] != '\0') {
            gs_buffer_byte(out, '\\');
            gs_buffer_byte(out, byte >= 0x20 ? byte : (uint8_t)escapes[byte]);
        } else {
            gs_buffer_printf(out, "\\u%04x", byte);
        }
    }
    if (run < length) {
        gs_buffer_append(out, at + run, length - run);
    }
    gs_buffer_byte(out, '"');
}

void gs_json_write_double(double value, struct gs_buffer *out) {
    if (!isfinite(value)) {
        fail(out, GS_EINVAL);
        return;
    }
    value = value == 0 ? 0 : value;
    /* Every precision past the least that reads back the same does so too, so it can be searched by halves. Normal
     * numbers of up to 15 digits print as they were written with %.15g already; subnormal ones have fewer. */
    int low = fabs(value) < DBL_MIN ? 1 : DBL_DIG;
    int high = DBL_DECIMAL_DIG;
    char text[320]; /* as large as gcc can imagine; %.17g needs 25 */
    while (low < high) {
        int middle = (low + high) / 2;
        (void)snprintf(text, sizeof text, "%.*g", middle, value);
        if (strtod(text, NULL) == value) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    (void)snprintf(text, sizeof text, "%.*g", low, value);
    gs_buffer_text(out, text);
    if (strpbrk(text, ".e") == NULL) {
        gs_buffer_text(out, ".0"); /* it stays a float when it is read back */
    }
}

/* RFC 4648, section 4. */
static void write_base64(struct gs_slice value, struct gs_buffer *out) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    gs_buffer_byte(out, '"');
    for (size_t i = 0; i < value.length; i += 3) {
        size_t left = value.length - i;
        uint32_t group = (uint32_t)value.bytes[i] << 16;
        group |= left > 1 ? (uint32_t)value.bytes[i + 1] << 8 : 0;
        group |= left > 2 ? (uint32_t)value.bytes[i + 2] : 0;
        char text[4] = {digits[group >> 18], digits[group >> 12 & 63], left > 1 ? digits[group >> 6 & 63] : '=',
                        left > 2 ? digits[group & 63] : '='};
        gs_buffer_append(out, text, sizeof text);
    }
    gs_buffer_byte(out, '"');
}

/* An array or map that is being written. */
struct open_container {
    uint32_t left; /* elements; keys and values of a map count apart */
    bool is_map;
    bool begun;
};

/* What stands before the next element: a comma or, before a map's value, a colon. */
static void write_separator(struct open_container *open, struct gs_buffer *out) {
    bool is_value = open->is_map && open->left % 2 == 1;
    if (open->begun) {
        put(out, is_value ? ':' : ',');
    }
    open->begun = true;
    open->left--;
}

/* Writes a plain string of up to 31 bytes, which needs no other validation. Returns false for any other value. */
static bool write_short_string(struct gs_reader *reader, struct gs_buffer *out) {
    enum { MSGPACK_FIXSTR = 0xA0, MSGPACK_FIXSTR_MAX = 31 };
    const size_t length = reader->at < reader->end ? (size_t)(*reader->at - MSGPACK_FIXSTR) : SIZE_MAX;
    const bool is_written = length <= MSGPACK_FIXSTR_MAX && length < (size_t)(reader->end - reader->at) &&
                            write_plain_string(reader->at + 1, length, out);
    reader->at += is_written ? 1 + length : 0;
    return is_written;
}

/* Writes a scalar, or the bracket that opens a container, which it then describes: true. */
static bool write_node(struct gs_reader *reader, struct gs_buffer *out, struct open_container *ret_open) {
    struct gs_slice text;
    switch (gs_peek_kind(reader)) {
    case GS_KIND_NIL:
        gs_read_nil(reader);
        gs_buffer_text(out, "null");
        return false;
    case GS_KIND_BOOL:
        gs_buffer_text(out, gs_read_bool(reader) ? "true" : "false");
        return false;
    case GS_KIND_INT:
        gs_buffer_integer(out, gs_read_int(reader));
        return false;
    case GS_KIND_DOUBLE:
        gs_json_write_double(gs_read_double(reader), out);
        return false;
    case GS_KIND_STR:
        text = gs_read_str(reader, SIZE_MAX);
        gs_json_write_string(text.bytes, text.length, out);
        return false;
    case GS_KIND_BIN:
        write_base64(gs_read_bin(reader, SIZE_MAX), out);
        return false;
    case GS_KIND_ARRAY:
        gs_buffer_byte(out, '[');
        *ret_open = (struct open_container){.left = gs_read_array(reader, UINT32_MAX)};
        return true;
    case GS_KIND_MAP:
        gs_buffer_byte(out, '{');
        *ret_open = (struct open_container){.left = 2 * gs_read_map(reader, UINT32_MAX / 2), .is_map = true};
        return true;
    }
    return false;
}

void gs_json_write(struct gs_slice value, struct gs_buffer *out) {
    struct gs_reader reader = gs_value_open(value); /* a whole state may be a value, and it was checked */
    struct open_container open[DEPTH_MAX];
    size_t depth = 0;
    do {
        if (depth > 0) {
            write_separator(&open[depth - 1], out);
        }
        struct open_container container;
        if (!write_short_string(&reader, out) && write_node(&reader, out, &container)) {
            if (depth == DEPTH_MAX) {
                gs_reader_fail(&reader, GS_EDEPTH);
                break;
            }
            open[depth++] = container;
        }
        while (depth > 0 && open[depth - 1].left == 0) {
            depth--;
            put(out, open[depth].is_map ? '}' : ']');
        }
    } while (depth > 0 && reader.error == 0 && out->failed == 0);
    if (gs_reader_finish(&reader) != 0) {
        fail(out, GS_EINVAL);
    }
}

struct gs_slice gs_map_get(struct gs_slice map, const char *key) {
    struct gs_reader reader = gs_value_open(map);
    struct gs_slice wanted = gs_slice_make(key, strlen(key));
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader.error == 0; i++) {
        struct gs_slice found = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_skip_value(&reader);
        if (reader.error == 0 && gs_slice_compare(found, wanted) == 0) {
            return value;
        }
    }
    return (struct gs_slice){0};
}

struct gs_slice gs_map_text(struct gs_slice map, const char *key) {
    struct gs_slice value = gs_map_get(map, key);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_STR ? gs_read_str(&reader, value.length) : (struct gs_slice){0};
}
