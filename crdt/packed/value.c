/* A page's JSON is valid, sorted and without white space. Most of it consists of short containers, plain strings and
 * integers, which are converted here several times faster than by the parser. The parser handles all other fields. */
#include "crdt/packed/value.h"

#include <globalstate/json.h>

enum { MSGPACK_FIXMAP = 0x80, MSGPACK_FIXARRAY = 0x90, MSGPACK_FIX_COUNT_MAX = 15, EXACT_DIGITS = 18 };

/* These functions return the end of the value at `at`, or NULL if it needs the parser. */
static const uint8_t *convert(const uint8_t *at, const uint8_t *end, uint32_t depth, struct gs_buffer *out);

static const uint8_t *convert_string(const uint8_t *at, struct gs_buffer *out) {
    const uint8_t *first = ++at;
    for (; *at != '"'; at++) {
        if (*at == '\\') {
            return NULL;
        }
    }
    gs_write_str(out, first, (size_t)(at - first));
    return at + 1;
}

static const uint8_t *convert_integer(const uint8_t *at, const uint8_t *end, struct gs_buffer *out) {
    const bool is_negative = *at == '-';
    const uint8_t *first = at += is_negative;
    int64_t number = 0;
    for (; at < end && *at >= '0' && *at <= '9' && at - first < EXACT_DIGITS; at++) {
        number = number * 10 + (*at - '0');
    }
    gs_write_int(out, is_negative ? -number : number);
    return at == end || *at == ',' || *at == '}' || *at == ']' ? at : NULL;
}

static const uint8_t *convert_container(const uint8_t *at, const uint8_t *end, uint32_t depth, struct gs_buffer *out) {
    const bool is_map = *at++ == '{';
    const size_t head = out->length;
    uint8_t count = 0;
    gs_buffer_byte(out, 0);
    for (; at != NULL && *at != (is_map ? '}' : ']'); count++) {
        at += count > 0; /* the comma */
        at = is_map ? convert_string(at, out) : at;
        at = at != NULL && count < MSGPACK_FIX_COUNT_MAX ? convert(at + is_map, end, depth + 1, out) : NULL;
    }
    if (at == NULL || out->failed != 0) {
        return NULL;
    }
    out->bytes[head] = (uint8_t)((is_map ? MSGPACK_FIXMAP : MSGPACK_FIXARRAY) | count);
    return at + 1;
}

static const uint8_t *convert(const uint8_t *at, const uint8_t *end, uint32_t depth, struct gs_buffer *out) {
    switch (*at) {
    case '{':
    case '[':
        return depth < GS_VALUE_DEPTH_MAX ? convert_container(at, end, depth, out) : NULL;
    case '"':
        return convert_string(at, out);
    case 't':
    case 'f':
        gs_write_bool(out, *at == 't');
        return at + (*at == 't' ? sizeof "true" : sizeof "false") - 1;
    default:
        return convert_integer(at, end, out);
    }
}

bool gs_packed_write_value(struct gs_slice json, struct gs_buffer *out) {
    const size_t start = out->length;
    if (convert(json.bytes, json.bytes + json.length, 0, out) != NULL) {
        return out->failed == 0;
    }
    out->length = start;
    const int error = gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, out, NULL);
    out->failed = error == GS_ENOMEM ? error : out->failed;
    return error == 0;
}
