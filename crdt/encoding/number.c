#include "crdt/encoding/number.h"

#include <globalstate/json.h>

#include <string.h>

bool gs_is_scalar(struct gs_slice value) {
    enum gs_kind kind = gs_value_kind(value);
    return value.length > 0 && kind != GS_KIND_ARRAY && kind != GS_KIND_MAP;
}

bool gs_is_array(struct gs_slice value) {
    return value.length > 0 && gs_value_kind(value) == GS_KIND_ARRAY;
}

bool gs_is_integer(struct gs_slice value) {
    return value.length > 0 && gs_value_kind(value) == GS_KIND_INT;
}

bool gs_is_number(struct gs_slice value) {
    return gs_is_integer(value) || (value.length > 0 && gs_value_kind(value) == GS_KIND_DOUBLE);
}

bool gs_is_filled_array(struct gs_slice value) {
    return gs_is_array(value) && value.length > 1;
}

bool gs_value_is_readable(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_value(&reader);
    return gs_reader_finish(&reader) == 0;
}

uint32_t gs_value_count(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_MAP ? gs_read_map(&reader, UINT32_MAX)
           : gs_is_array(value)                ? gs_read_array(&reader, UINT32_MAX)
                                               : 0;
}

int gs_value_keep(struct gs_buffer *buffer, struct gs_arena *arena, struct gs_slice *ret_value) {
    const uint8_t *bytes = buffer->failed ? NULL : gs_arena_copy(arena, buffer->bytes, buffer->length);
    if (bytes) {
        *ret_value = gs_slice_make(bytes, buffer->length);
    }
    gs_buffer_close(buffer);
    return bytes ? 0 : GS_ENOMEM;
}

bool gs_text_read(struct gs_slice value, struct gs_slice *ret_text) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (gs_peek_kind(&reader) != GS_KIND_STR) {
        return false;
    }
    *ret_text = gs_read_str(&reader, SIZE_MAX);
    return reader.error == 0;
}

int gs_value_wrap(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_array) {
    uint8_t *bytes = gs_arena_alloc(arena, value.length + 1);
    if (!bytes) {
        return GS_ENOMEM;
    }
    bytes[0] = 0x91; /* msgpack: an array of one */
    memcpy(bytes + 1, value.bytes, value.length);
    *ret_array = gs_slice_make(bytes, value.length + 1);
    return 0;
}

bool gs_integer_read(struct gs_slice value, int64_t *ret_integer) {
    if (value.length == 1 && value.bytes[0] <= 0x7F) { /* the most common case needs no reader */
        *ret_integer = value.bytes[0];
        return true;
    }
    if (gs_value_kind(value) != GS_KIND_INT) {
        return false;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    int64_t integer = gs_read_int(&reader);
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    *ret_integer = integer;
    return true;
}

static double read_double(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_double(&reader);
}

bool gs_whole_read(struct gs_slice value, int64_t *ret_integer) {
    const double limit = 9223372036854775808.0;
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_DOUBLE) {
        return gs_integer_read(value, ret_integer);
    }
    double real = read_double(value);
    if (!(real >= -limit && real < limit) || real != (double)(int64_t)real) {
        return false;
    }
    *ret_integer = (int64_t)real;
    return true;
}

int gs_whole_settle(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_value) {
    int64_t integer = 0;
    *ret_value = value;
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_DOUBLE || !gs_whole_read(value, &integer)) {
        return 0;
    }
    struct gs_buffer encoded = {.memory = arena->memory};
    gs_write_int(&encoded, integer);
    return gs_value_keep(&encoded, arena, ret_value);
}

int gs_whole_normalize(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_value) {
    struct gs_buffer out = {.memory = arena->memory};
    struct gs_reader reader = gs_value_open(value);
    while (reader.error == 0 && reader.at != reader.end) {
        const enum gs_kind kind = gs_peek_kind(&reader);
        if (kind == GS_KIND_MAP) {
            gs_write_map(&out, gs_read_map(&reader, UINT32_MAX));
        } else if (kind == GS_KIND_ARRAY) {
            gs_write_array(&out, gs_read_array(&reader, UINT32_MAX));
        } else {
            const struct gs_slice scalar = gs_skip_value(&reader);
            int64_t integer = 0;
            if (gs_whole_read(scalar, &integer)) {
                gs_write_int(&out, integer);
            } else {
                gs_buffer_append(&out, scalar.bytes, scalar.length);
            }
        }
    }
    return gs_value_keep(&out, arena, ret_value);
}

bool gs_value_same(struct gs_slice a, struct gs_slice b) {
    if (gs_slice_compare(a, b) == 0) {
        return true;
    }
    if (!gs_is_number(a) && gs_is_scalar(a)) {
        return false;
    }
    struct gs_reader x = gs_value_open(a);
    struct gs_reader y = gs_value_open(b);
    /* Values one after the other, as they are encoded: a collection's members follow it. */
    for (uint64_t left = 1; left > 0 && x.error == 0 && y.error == 0; left--) {
        enum gs_kind kind = gs_peek_kind(&x);
        bool nests = kind == GS_KIND_ARRAY || kind == GS_KIND_MAP;
        if (nests && gs_peek_kind(&y) == kind) {
            uint64_t count = kind == GS_KIND_MAP ? gs_read_map(&x, UINT32_MAX) : gs_read_array(&x, UINT32_MAX);
            uint64_t other = kind == GS_KIND_MAP ? gs_read_map(&y, UINT32_MAX) : gs_read_array(&y, UINT32_MAX);
            if (count != other) {
                return false;
            }
            left += kind == GS_KIND_MAP ? 2 * count : count;
            continue;
        }
        struct gs_slice one = gs_read_value(&x);
        struct gs_slice two = gs_read_value(&y);
        bool same = gs_slice_compare(one, two) == 0 ||
                    (gs_is_number(one) && gs_is_number(two) && gs_number_compare(one, two) == 0);
        if (nests || !same) {
            return false;
        }
    }
    return x.error == 0 && y.error == 0;
}

/* A double of 2^63 or more has no int64; below that, its integer part has, and that part is exact as a double. */
static int compare_mixed(int64_t integer, double real) {
    const double limit = 9223372036854775808.0;
    if (real >= limit) {
        return -1;
    }
    if (real < -limit) {
        return 1;
    }
    int64_t whole = (int64_t)real;
    if (integer != whole) {
        return integer < whole ? -1 : 1;
    }
    double rest = real - (double)whole;
    return rest > 0 ? -1 : rest < 0;
}

int gs_number_compare(struct gs_slice a, struct gs_slice b) {
    int64_t m = 0;
    int64_t n = 0;
    bool a_integer = gs_integer_read(a, &m);
    bool b_integer = gs_integer_read(b, &n);
    if (a_integer && b_integer) {
        return m < n ? -1 : m > n;
    }
    if (a_integer) {
        return compare_mixed(m, read_double(b));
    }
    if (b_integer) {
        return -compare_mixed(n, read_double(a));
    }
    double x = read_double(a);
    double y = read_double(b);
    return x < y ? -1 : x > y;
}
