/* Compresses the body of a checkpointed state (state_row.h).
 *
 *     body := state | padding ‖ frame of the state | padding ‖ 0x01 ‖ frame of the filtered state
 *
 * The frames are those of node/store/compression.h, and the padding is any number of zero bytes. The fields of a state
 * mostly have consecutive dots, which zstd cannot predict. The *filter* therefore subtracts from each msgpack integer
 * of 8 or 16 bits the second such integer before it, because a dot has two numbers. It is reversible for any bytes. */
#ifndef GS_NODE_STORE_INDEX_BODY_H
#define GS_NODE_STORE_INDEX_BODY_H

#include <globalstate/memory.h>

/* Writes the compressed body of `state` to the empty buffer `out`, which stays empty if compression does not pay. */
void gs_body_compress(struct gs_slice state, struct gs_buffer *out);
/* Pads a compressed body to `length` bytes, which is more than it has. */
void gs_body_pad(struct gs_buffer *body, size_t length);
/* Replaces the stored bytes in `*body` with the state, like gs_value_expand. Any input is safe. */
int gs_body_expand(struct gs_slice *body, struct gs_buffer *room);

#endif
