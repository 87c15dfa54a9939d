/* Stores a packed field's state as its difference from a template, which is the state of another field of the same map.
 *
 * The fields of one map usually have the same shape, and differ in a few numbers. A general-purpose compressor would
 * have to decompress a whole page for one field, and compress it again after each change.
 *
 * The result is a sequence of one-byte tokens, which is held only in memory. With the high half L and the low half C,
 * a token means: output the next L bytes, skip L bytes of the template, and output the next C bytes of the template. If
 * L is 15, the token instead moves the position in the template by C - 8. That position wraps around. */
#ifndef GS_CRDT_PACKED_TEMPLATE_H
#define GS_CRDT_PACKED_TEMPLATE_H

#include <globalstate/codec.h>

enum {
    GS_TEMPLATE_SIZE = 128,
    GS_TEMPLATE_PADDING = 16 /* Expansion copies blocks of this size, which is faster than copying exact lengths. */
};

struct gs_template {
    uint8_t bytes[GS_TEMPLATE_SIZE + GS_TEMPLATE_PADDING];
};

struct gs_template gs_template_make(struct gs_slice example);
/* Compresses `bytes` as their difference from the template `base`, and appends the result to `out`. The result exceeds
 * the input's length by at most length / 14 + 1 bytes. */
void gs_template_compress(const struct gs_template *base, struct gs_slice bytes, struct gs_buffer *out);
/* Decompresses `tokens`, a result of gs_template_compress, into `out`, and returns the decompressed length.
 * GS_TEMPLATE_PADDING bytes must be readable after `tokens`, and writable after the output. */
size_t gs_template_expand(const struct gs_template *base, struct gs_slice tokens, uint8_t *out);

#endif
