/* Copies names and other short texts without the call of memcpy, which costs more than the copy. */
#ifndef GS_CRDT_BASE_COPY_H
#define GS_CRDT_BASE_COPY_H

#include <stdint.h>
#include <string.h>

enum { GS_COPY_SHORT_MAX = 32 };

/* `length` is from 1 to GS_COPY_SHORT_MAX, and the two ranges do not overlap. */
static inline void gs_copy_short(uint8_t *to, const uint8_t *from, size_t length) {
    if (length < 4) {
        to[0] = from[0];
        to[length / 2] = from[length / 2];
        to[length - 1] = from[length - 1];
    } else if (length < 8) {
        memcpy(to, from, 4);
        memcpy(to + length - 4, from + length - 4, 4);
    } else if (length < 16) {
        memcpy(to, from, 8);
        memcpy(to + length - 8, from + length - 8, 8);
    } else {
        memcpy(to, from, 16);
        memcpy(to + length - 16, from + length - 16, 16);
    }
}

#endif
