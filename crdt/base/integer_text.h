/* Signed integers in decimal, without the cost of printf. */
#ifndef GS_CRDT_BASE_INTEGER_TEXT_H
#define GS_CRDT_BASE_INTEGER_TEXT_H

#include <globalstate/memory.h>

static inline void gs_buffer_integer(struct gs_buffer *out, int64_t number) {
    if (number < 0) {
        gs_buffer_byte(out, '-');
    }
    gs_buffer_number(out, number < 0 ? 0 - (uint64_t)number : (uint64_t)number);
}

#endif
