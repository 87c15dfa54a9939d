#include "node/service/pipeline/outbox.h"

#include "node/service/request/message_pack.h"

#include <string.h>

enum { FIRST_CAPACITY = 2048 /* a typical response needs no reallocation */ };
enum { SPARE_CAPACITY_MAX = 256 * 1024 };

void gs_outbox_borrow(struct gs_outbox *outbox, struct gs_buffer *spare) {
    if (outbox->bytes.capacity == 0 && outbox->bytes.failed == 0) {
        outbox->bytes = *spare;
        outbox->bytes.length = 0;
        *spare = (struct gs_buffer){0};
    }
}

void gs_outbox_give_back(struct gs_outbox *outbox, struct gs_buffer *spare) {
    if (gs_outbox_size(outbox) == 0 && outbox->bytes.failed == 0 && outbox->bytes.capacity > spare->capacity &&
        outbox->bytes.capacity <= SPARE_CAPACITY_MAX) {
        gs_buffer_close(spare);
        *spare = outbox->bytes;
        *outbox = (struct gs_outbox){0};
    }
}

size_t gs_outbox_begin(struct gs_outbox *outbox) {
    struct gs_buffer *bytes = &outbox->bytes;
    if (bytes->capacity == 0 && gs_buffer_reserve(bytes, FIRST_CAPACITY) != NULL) {
        bytes->length = 0;
    }
    if (outbox->taken > gs_outbox_size(outbox)) { /* a queue that never empties must not grow forever */
        memmove(bytes->bytes, bytes->bytes + outbox->taken, gs_outbox_size(outbox));
        bytes->length -= outbox->taken;
        outbox->taken = 0;
    }
    (void)gs_buffer_reserve(bytes, sizeof(size_t));
    return bytes->length;
}

void gs_outbox_end(struct gs_outbox *outbox, size_t begin) {
    if (outbox->bytes.failed == 0) {
        const size_t length = outbox->bytes.length - begin;
        memcpy(outbox->bytes.bytes + begin - sizeof length, &length, sizeof length);
    }
}

void gs_outbox_add(struct gs_outbox *outbox, struct gs_slice json, bool packed) {
    const size_t begin = gs_outbox_begin(outbox);
    if (packed) {
        gs_msgpack_from_json(json, &outbox->bytes);
    } else {
        gs_buffer_append(&outbox->bytes, json.bytes, json.length);
    }
    gs_outbox_end(outbox, begin);
}

int gs_outbox_take(struct gs_outbox *outbox, struct gs_slice *ret_message) {
    size_t length = 0;
    if (outbox->bytes.failed != 0) {
        return GS_ENOMEM;
    }
    if (gs_outbox_size(outbox) == 0) {
        gs_outbox_close(outbox);
        return 0;
    }
    memcpy(&length, outbox->bytes.bytes + outbox->taken, sizeof length);
    *ret_message = gs_slice_make(outbox->bytes.bytes + outbox->taken + sizeof length, length);
    outbox->taken += sizeof length + length;
    return 1;
}

void gs_outbox_close(struct gs_outbox *outbox) {
    gs_buffer_close(&outbox->bytes);
    *outbox = (struct gs_outbox){0};
}
