/* A queue of whole messages in one buffer. Zero-initialize. It holds no memory while it is empty. */
#ifndef GS_NODE_SERVICE_PIPELINE_OUTBOX_H
#define GS_NODE_SERVICE_PIPELINE_OUTBOX_H

#include <globalstate/memory.h>

struct gs_outbox {
    struct gs_buffer bytes; /* the length-prefixed messages; bytes.failed is set if one was lost */
    size_t taken;           /* the length of the prefix of `bytes` that gs_outbox_take has consumed */
};

/* Gives the `spare` buffer to an outbox that has none. */
void gs_outbox_borrow(struct gs_outbox *outbox, struct gs_buffer *spare);
/* Makes the buffer of an empty outbox the `spare` one, unless it is large. gs_outbox_take would free it. */
void gs_outbox_give_back(struct gs_outbox *outbox, struct gs_buffer *spare);

/* Begins a message. The caller appends it to `bytes`, and then passes the result to gs_outbox_end. */
size_t gs_outbox_begin(struct gs_outbox *outbox);
void gs_outbox_end(struct gs_outbox *outbox, size_t begin);
/* Adds a message that is given as JSON, converted to MessagePack if `packed`. */
void gs_outbox_add(struct gs_outbox *outbox, struct gs_slice json, bool packed);

static inline size_t gs_outbox_size(const struct gs_outbox *outbox) {
    return outbox->bytes.length - outbox->taken;
}

/* Removes the oldest message, which is borrowed until the next call on the outbox. Returns 1 with a message, 0 if the
 * outbox is empty, or GS_ENOMEM if a message was lost. */
int gs_outbox_take(struct gs_outbox *outbox, struct gs_slice *ret_message);
void gs_outbox_close(struct gs_outbox *outbox);

#endif
