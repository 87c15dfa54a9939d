#include "node/core/index/key.h"

#include "gossip/bytes.h"
#include "gossip/identity.h"

#include <globalstate/json.h>

#include <string.h>

/* Flips the sign bit, and for negative numbers all other bits too. */
static uint64_t sort_double(double value) {
    uint64_t bits = 0;
    memcpy(&bits, &value, sizeof bits);
    return bits >> 63 != 0 ? ~bits : bits | UINT64_C(1) << 63;
}

static double unsort_double(uint64_t sorted) {
    uint64_t bits = sorted >> 63 != 0 ? sorted & ~(UINT64_C(1) << 63) : ~sorted;
    double value = 0;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* Splits the integer into the greatest double that does not exceed it, and a remainder below 1024. */
static uint64_t sort_integer(int64_t integer, uint16_t *ret_rest) {
    const double limit = 9223372036854775808.0;
    double near = (double)integer;
    uint64_t sorted = sort_double(near);
    if (near >= limit || (int64_t)near > integer) {
        near = unsort_double(--sorted);
    }
    *ret_rest = (uint16_t)(integer - (int64_t)near);
    return sorted;
}

static void write_number(struct gs_reader *reader, bool is_integer, struct gs_buffer *out) {
    uint8_t bytes[10];
    uint16_t rest = 0;
    uint64_t sorted = is_integer ? sort_integer(gs_read_int(reader), &rest) : sort_double(gs_read_double(reader));
    gs_put_be(bytes, sorted, 8);
    gs_put_be(bytes + 8, rest, 2);
    gs_buffer_append(out, bytes, sizeof bytes);
}

/* A zero byte within the string is followed by 255. The terminating zero is followed by an id, or by 254 and the hash
 * of a long string. */
static void write_text(struct gs_slice text, struct gs_buffer *out) {
    size_t length = text.length < GS_INDEX_TEXT_MAX ? text.length : GS_INDEX_TEXT_MAX;
    for (size_t i = 0; i < length;) {
        const uint8_t *zero = memchr(text.bytes + i, 0, length - i);
        size_t run = zero != NULL ? (size_t)(zero - text.bytes) - i : length - i;
        gs_buffer_append(out, text.bytes + i, run);
        i += run;
        if (zero != NULL) {
            gs_buffer_append(out, "\0\xff", 2);
            i++;
        }
    }
    gs_buffer_byte(out, 0);
    if (text.length > length) {
        uint8_t hash[16];
        gs_hash16("gs-index-text-v1", text.bytes, text.length, "", 0, hash);
        gs_buffer_byte(out, 0xfe);
        gs_buffer_append(out, hash, sizeof hash);
    }
}

void gs_index_key_write(struct gs_slice value, bool is_element, struct gs_buffer *out) {
    const uint8_t element = is_element ? GS_INDEX_ELEMENT : 0;
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (value.length == 0) {
        gs_buffer_byte(out, GS_INDEX_NONE | element);
        return;
    }
    switch (gs_peek_kind(&reader)) {
    case GS_KIND_NIL:
        gs_buffer_byte(out, GS_INDEX_NULL | element);
        break;
    case GS_KIND_BOOL:
        gs_buffer_byte(out, GS_INDEX_BOOLEAN | element);
        gs_buffer_byte(out, gs_read_bool(&reader) ? 1 : 0);
        break;
    case GS_KIND_INT:
    case GS_KIND_DOUBLE:
        gs_buffer_byte(out, GS_INDEX_NUMBER | element);
        write_number(&reader, gs_value_kind(value) == GS_KIND_INT, out);
        break;
    case GS_KIND_STR:
        gs_buffer_byte(out, GS_INDEX_TEXT | element);
        write_text(gs_read_str(&reader, SIZE_MAX), out);
        break;
    default:
        gs_buffer_byte(out, GS_INDEX_OTHER | element);
        write_text(value, out);
        break;
    }
}
