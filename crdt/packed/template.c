#include "crdt/packed/template.h"

#include <string.h>

enum {
    LITERALS_MAX = 14,
    COPY_MAX = 15,
    COPY_MIN = 2, /* a shorter match saves nothing */
    MOVE = 15,
    MOVE_BIAS = 8,
    MOVE_MATCH_MIN = 4 /* a shorter match is probably a coincidence */
};

struct gs_template gs_template_make(struct gs_slice example) {
    struct gs_template base = {0};
    memcpy(base.bytes, example.bytes, example.length < sizeof base.bytes ? example.length : sizeof base.bytes);
    return base;
}

static size_t match_length(const struct gs_template *base, size_t position, const uint8_t *at, const uint8_t *end) {
    const uint8_t *expected = base->bytes + position % GS_TEMPLATE_SIZE;
    size_t length = 0;
    while (length < COPY_MAX && at + length < end && at[length] == expected[length]) {
        length++;
    }
    return length;
}

/* The low half of the token that moves to a match, or MOVE_BIAS if there is no match nearby. */
static uint8_t find_move(const struct gs_template *base, size_t position, const uint8_t *at, const uint8_t *end) {
    for (int move = 0; end - at >= MOVE_MATCH_MIN && move < 2 * MOVE_BIAS; move++) {
        if (memcmp(at, base->bytes + (position + (size_t)move - MOVE_BIAS) % GS_TEMPLATE_SIZE, MOVE_MATCH_MIN) == 0) {
            return (uint8_t)move;
        }
    }
    return MOVE_BIAS;
}

void gs_template_compress(const struct gs_template *base, struct gs_slice bytes, struct gs_buffer *out) {
    const uint8_t *end = bytes.bytes + bytes.length;
    size_t position = 0;
    for (const uint8_t *at = bytes.bytes; at < end;) {
        size_t literals = 0;
        while (at + literals < end && literals < LITERALS_MAX &&
               match_length(base, position + literals, at + literals, end) < COPY_MIN) {
            uint8_t move = find_move(base, position + literals, at + literals, end);
            if (move != MOVE_BIAS) {
                gs_buffer_byte(out, (uint8_t)(MOVE << 4 | move));
                position += (size_t)move - MOVE_BIAS;
                break;
            }
            literals++;
        }
        size_t copied = match_length(base, position + literals, at + literals, end);
        gs_buffer_byte(out, (uint8_t)(literals << 4 | copied));
        gs_buffer_append(out, at, literals);
        at += literals + copied;
        position += literals + copied;
    }
}

size_t gs_template_expand(const struct gs_template *base, struct gs_slice tokens, uint8_t *out) {
    size_t length = 0;
    size_t position = 0;
    for (size_t i = 0; i < tokens.length; i++) {
        const size_t literals = tokens.bytes[i] >> 4;
        const size_t low = tokens.bytes[i] & 0x0F;
        if (literals == MOVE) {
            position += low - MOVE_BIAS;
            continue;
        }
        memcpy(out + length, tokens.bytes + i + 1, GS_TEMPLATE_PADDING);
        memcpy(out + length + literals, base->bytes + (position + literals) % GS_TEMPLATE_SIZE, GS_TEMPLATE_PADDING);
        i += literals;
        length += literals + low;
        position += literals + low;
    }
    return length;
}
