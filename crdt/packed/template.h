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
/* Appends the tokens for `bytes`. They are at most a fourteenth and one byte longer than `bytes`. */
void gs_template_compress(const struct gs_template *base, struct gs_slice bytes, struct gs_buffer *out);
/* Writes the original bytes to `out`, and returns their length. GS_TEMPLATE_PADDING bytes after the tokens must be
 * readable, and as many after the result must be writable. */
size_t gs_template_expand(const struct gs_template *base, struct gs_slice tokens, uint8_t *out);

#endif
