/* A patch describes a checkpointed state as its difference from an earlier encoding of the same aggregate, the body.
 *
 *     patch := 0xc0 ‖ length of the state, 4 bytes ‖ step …
 *     step  := literal bytes ‖ offset in the body ‖ number of bytes to copy from there     (three msgpack values)
 *
 * No state begins with 0xc0, which is msgpack's nil. A patch has no checksum: the row's hash covers the result. All
 * slices are borrowed, and are shorter than GS_KEEP_LARGE. */
#ifndef GS_NODE_STORE_INDEX_PATCH_H
#define GS_NODE_STORE_INDEX_PATCH_H

#include <globalstate/memory.h>

#include <stdbool.h>

bool gs_is_patch(struct gs_slice stored);

/* The following functions replace the contents of `out`. */

/* Writes to `out` a patch that turns the earlier encoding `body` into `state`, in linear time. Returns 0 or GS_ETOOBIG
 * if it finds no patch of at most `limit` bytes. */
int gs_patch_make(struct gs_slice body, struct gs_slice state, size_t limit, struct gs_buffer *out);
/* Writes to `out` a patch that leaves an encoded state of `length` bytes unchanged. */
void gs_patch_make_identity(size_t length, struct gs_buffer *out);
/* Applies `patch` to the earlier encoding `body`, and writes the resulting state to `out`. Any input is safe. Returns
 * 0, or GS_ECORRUPT for a malformed patch. */
int gs_patch_apply(struct gs_slice body, struct gs_slice patch, struct gs_buffer *out);

#endif
