#include "node/store/index/body.h"

#include "gossip/bytes.h"
#include "node/base/assertion.h"
#include "node/model/keep.h"
#include "node/store/compression.h"

#include <string.h>

enum {
    FILTERED = 0x01,
    UINT8_TAG = 0xcc,
    UINT16_TAG = 0xcd,
    UINT64_TAG = 0xcf,
    GOOD_RATIO = 6 /* with less, the filter may have done harm, so the state is also compressed without it */
};

/* Tags never change, so both directions find the same integers. A clock is skipped, because its bytes can be tags. */
static void filter(struct gs_buffer *state, bool reverts) {
    uint8_t *bytes = state->bytes;
    const size_t length = state->length;
    uint64_t last = 0;
    uint64_t before_last = 0;
    for (size_t at = 0; at + 2 < length; at++) {
        if (bytes[at] == UINT8_TAG || bytes[at] == UINT16_TAG) {
            const int size = bytes[at] == UINT8_TAG ? 1 : 2;
            const uint64_t found = gs_get_be(bytes + at + 1, size);
            gs_put_be(bytes + at + 1, reverts ? found + before_last : found - before_last, size);
            before_last = last;
            last = reverts ? gs_get_be(bytes + at + 1, size) : found;
            at += (size_t)size;
        } else if (bytes[at] == UINT64_TAG) {
            at += sizeof(uint64_t);
        }
    }
}

void gs_body_compress(struct gs_slice state, struct gs_buffer *out) {
    GS_ASSERT(out->length == 0);
    struct gs_buffer filtered = {0};
    struct gs_buffer room = {0};
    gs_buffer_append(&filtered, state.bytes, state.length);
    filter(&filtered, false);
    struct gs_slice frame = gs_value_compress(gs_slice_make(filtered.bytes, filtered.length), &room);
    if (gs_is_compressed(frame)) {
        gs_buffer_byte(out, FILTERED);
        gs_buffer_append(out, frame.bytes, frame.length);
    }
    if (out->length == 0 || out->length > state.length / GOOD_RATIO) {
        frame = gs_value_compress(state, &room);
        if (gs_is_compressed(frame) && (out->length == 0 || frame.length < out->length)) {
            out->length = 0;
            gs_buffer_append(out, frame.bytes, frame.length);
        }
    }
    gs_buffer_close(&filtered);
    gs_buffer_close(&room);
}

void gs_body_pad(struct gs_buffer *body, size_t length) {
    GS_ASSERT(body->length > 0 && length > body->length);
    const size_t padding = length - body->length;
    gs_buffer_reserve(body, padding);
    memmove(body->bytes + padding, body->bytes, length - padding);
    memset(body->bytes, 0, padding);
}

int gs_body_expand(struct gs_slice *body, struct gs_buffer *room) {
    size_t at = 0;
    while (at < body->length && body->bytes[at] == 0) {
        at++;
    }
    if (at == body->length) {
        return 0;
    }
    const bool is_filtered = body->bytes[at] == FILTERED;
    at += is_filtered ? 1 : 0;
    struct gs_slice state = gs_slice_make(body->bytes + at, body->length - at);
    if (!gs_is_compressed(state)) {
        return 0;
    }
    const int error = gs_value_expand(&state, GS_KEEP_LARGE, room);
    if (error == 0 && is_filtered) {
        filter(room, true);
    }
    *body = error == 0 ? state : *body;
    return error;
}
