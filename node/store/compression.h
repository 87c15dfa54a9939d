/* Compresses stored values with zstd (RFC 8878). A stored value is either its original bytes or one frame, which is
 * recognized by its first four bytes. A frame has no checksum, so its row must have one. */
#ifndef GS_NODE_STORE_COMPRESSION_H
#define GS_NODE_STORE_COMPRESSION_H

#include <globalstate/memory.h>

#include <stdbool.h>

bool gs_is_compressed(struct gs_slice stored);

/* Both functions return bytes that are borrowed from their input or from `room`, whose contents they replace. The input
 * must not lie in `room`. The caller closes `room`, also after an error. */

/* Returns the bytes to store for `value`, which must not begin like a frame. They are `value` itself if compression
 * saves less than an eighth. */
struct gs_slice gs_value_compress(struct gs_slice value, struct gs_buffer *room);
/* Replaces the stored bytes in `*value` with the original ones. Any input is safe. Returns 0 or GS_ECORRUPT if the
 * frame is malformed or has more than `length_max` bytes. After an error, `*value` is unchanged. */
int gs_value_expand(struct gs_slice *value, size_t length_max, struct gs_buffer *room);

#endif
