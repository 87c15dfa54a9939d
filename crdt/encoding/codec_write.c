#include "crdt/base/copy.h"

#include <globalstate/codec.h>

#include <math.h>
#include <string.h>

static inline bool has_room(const struct gs_buffer *buffer, size_t length) {
    return buffer->failed == 0 && buffer->bytes != NULL && length <= buffer->capacity - buffer->length;
}

/* A head: one byte, then `size` bytes of `value`, big-endian. */
static inline void fill(uint8_t *bytes, uint8_t head, uint64_t value, size_t size) {
    bytes[0] = head;
#pragma GCC unroll 8
    for (size_t i = 0; i < size; i++) {
        bytes[1 + i] = (uint8_t)(value >> (8 * (size - 1 - i)));
    }
}

/* It is a separate function, so that the usual case needs no stack frame, which costs more than most values do. */
__attribute__((noinline)) static void grow_and_put(struct gs_buffer *buffer, uint8_t head, uint64_t value,
                                                   size_t size) {
    uint8_t *bytes = gs_buffer_reserve(buffer, 1 + size);
    if (bytes != NULL) {
        fill(bytes, head, value, size);
    }
}

static inline void put(struct gs_buffer *buffer, uint8_t head, uint64_t value, size_t size) {
    if (!has_room(buffer, 1 + size)) {
        grow_and_put(buffer, head, value, size);
        return;
    }
    uint8_t *bytes = buffer->bytes + buffer->length;
    buffer->length += 1 + size;
    fill(bytes, head, value, size);
}

/* The heads of a length in 16 and 32 bits follow each other in the specification. */
static void put_long(struct gs_buffer *buffer, uint8_t head16, uint32_t length) {
    if (length <= UINT16_MAX) {
        put(buffer, head16, length, 2);
    } else {
        put(buffer, (uint8_t)(head16 + 1), length, 4);
    }
}

void gs_write_nil(struct gs_buffer *buffer) {
    put(buffer, 0xC0, 0, 0);
}

void gs_write_bool(struct gs_buffer *buffer, bool value) {
    put(buffer, value ? 0xC3 : 0xC2, 0, 0);
}

void gs_write_uint(struct gs_buffer *buffer, uint64_t value) {
    if (value <= 0x7F) {
        put(buffer, (uint8_t)value, 0, 0);
    } else if (value <= UINT8_MAX) {
        put(buffer, 0xCC, value, 1);
    } else if (value <= UINT16_MAX) {
        put(buffer, 0xCD, value, 2);
    } else if (value <= UINT32_MAX) {
        put(buffer, 0xCE, value, 4);
    } else {
        put(buffer, 0xCF, value, 8);
    }
}

void gs_write_int(struct gs_buffer *buffer, int64_t value) {
    if (value >= 0) {
        gs_write_uint(buffer, (uint64_t)value);
    } else if (value >= -32) {
        put(buffer, (uint8_t)value, 0, 0);
    } else if (value >= INT8_MIN) {
        put(buffer, 0xD0, (uint64_t)value, 1);
    } else if (value >= INT16_MIN) {
        put(buffer, 0xD1, (uint64_t)value, 2);
    } else if (value >= INT32_MIN) {
        put(buffer, 0xD2, (uint64_t)value, 4);
    } else {
        put(buffer, 0xD3, (uint64_t)value, 8);
    }
}

/* A value that has no canonical encoding is a bug of the caller; failing the buffer keeps it off disks and wires. */
static void refuse(struct gs_buffer *buffer) {
    buffer->failed = buffer->failed != 0 ? buffer->failed : GS_EINVAL;
}

void gs_write_double(struct gs_buffer *buffer, double value) {
    if (!isfinite(value)) {
        refuse(buffer);
        return;
    }
    if (value == 0) {
        value = 0; /* drops the sign */
    }
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    put(buffer, 0xCB, bits, 8);
}

__attribute__((noinline)) static void put_any_string(struct gs_buffer *buffer, const void *bytes, size_t length) {
    if (length > UINT32_MAX) {
        refuse(buffer);
        return;
    }
    if (length <= 31) {
        put(buffer, (uint8_t)(0xA0 | length), 0, 0);
    } else if (length <= UINT8_MAX) {
        put(buffer, 0xD9, length, 1);
    } else {
        put_long(buffer, 0xDA, (uint32_t)length);
    }
    gs_buffer_append(buffer, bytes, length);
}

void gs_write_str(struct gs_buffer *buffer, const void *bytes, size_t length) {
    if (length == 0 || length > 31 || !has_room(buffer, 1 + length)) {
        put_any_string(buffer, bytes, length);
        return;
    }
    uint8_t *to = buffer->bytes + buffer->length;
    buffer->length += 1 + length;
    to[0] = (uint8_t)(0xA0 | length);
    gs_copy_short(to + 1, bytes, length);
}

void gs_write_bin(struct gs_buffer *buffer, const void *bytes, size_t length) {
    if (length > UINT32_MAX) {
        refuse(buffer);
        return;
    }
    if (length <= UINT8_MAX) {
        put(buffer, 0xC4, length, 1);
    } else {
        put_long(buffer, 0xC5, (uint32_t)length);
    }
    gs_buffer_append(buffer, bytes, length);
}

void gs_write_array(struct gs_buffer *buffer, uint32_t count) {
    if (count <= 15) {
        put(buffer, (uint8_t)(0x90 | count), 0, 0);
    } else {
        put_long(buffer, 0xDC, count);
    }
}

void gs_write_map(struct gs_buffer *buffer, uint32_t count) {
    if (count <= 15) {
        put(buffer, (uint8_t)(0x80 | count), 0, 0);
    } else {
        put_long(buffer, 0xDE, count);
    }
}
