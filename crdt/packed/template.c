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

static uint64_t load_word(const uint8_t *at) {
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return word;
}

/* Counts the leading bytes that are equal, up to eight. */
static size_t count_equal(const uint8_t *left, const uint8_t *right) {
    const uint64_t differences = load_word(left) ^ load_word(right);
    if (differences == 0) {
        return sizeof differences;
    }
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
    return (size_t)__builtin_ctzll(differences) / 8;
#else
    return (size_t)__builtin_clzll(differences) / 8;
#endif
}

static inline size_t match_length(const struct gs_template *base, size_t position, const uint8_t *at,
                                  const uint8_t *end) {
    const uint8_t *expected = base->bytes + position % GS_TEMPLATE_SIZE;
    const size_t most = end - at < COPY_MAX ? (size_t)(end - at) : COPY_MAX;
    if (most >= sizeof(uint64_t)) {
        const size_t last = most - sizeof(uint64_t);
        const size_t equal = count_equal(at, expected);
        return equal < sizeof(uint64_t) ? equal : last + count_equal(at + last, expected + last);
    }
    size_t length = 0;
    while (length < most && at[length] == expected[length]) {
        length++;
    }
    return length;
}

/* True if the two bytes at `at` begin at one of the first eight bytes of `window`. It tests all eight at once. */
static bool has_pair(const uint8_t *window, const uint8_t *at) {
    const uint64_t ones = UINT64_MAX / 0xFF;
    const uint64_t differences = (load_word(window) ^ ones * at[0]) | (load_word(window + 1) ^ ones * at[1]);
    return ((differences - ones) & ~differences & ones * 0x80) != 0;
}

/* The low half of the token that moves to a match, or MOVE_BIAS if there is no match nearby. */
static uint8_t find_move(const struct gs_template *base, size_t position, const uint8_t *at, const uint8_t *end) {
    for (size_t half = 0; end - at >= MOVE_MATCH_MIN && half < 2; half++) {
        const size_t first = (position + half * MOVE_BIAS - MOVE_BIAS) % GS_TEMPLATE_SIZE;
        if (first + MOVE_BIAS <= GS_TEMPLATE_SIZE && !has_pair(base->bytes + first, at)) {
            continue;
        }
        for (size_t i = 0; i < MOVE_BIAS; i++) {
            if (memcmp(at, base->bytes + (first + i) % GS_TEMPLATE_SIZE, MOVE_MATCH_MIN) == 0) {
                return (uint8_t)(half * MOVE_BIAS + i);
            }
        }
    }
    return MOVE_BIAS;
}

void gs_template_compress(const struct gs_template *base, struct gs_slice bytes, struct gs_buffer *out) {
    const uint8_t *end = bytes.bytes + bytes.length;
    uint8_t *to = gs_buffer_reserve(out, bytes.length + bytes.length / LITERALS_MAX + 1);
    size_t position = 0;
    if (!to) {
        return;
    }
    for (const uint8_t *at = bytes.bytes; at < end;) {
        size_t literals = 0;
        size_t copied = 0;
        while ((copied = match_length(base, position + literals, at + literals, end)) < COPY_MIN &&
               at + literals < end && literals < LITERALS_MAX) {
            uint8_t move = find_move(base, position + literals, at + literals, end);
            if (move != MOVE_BIAS) {
                *to++ = (uint8_t)(MOVE << 4 | move);
                position += (size_t)move - MOVE_BIAS;
                copied = match_length(base, position + literals, at + literals, end);
                break;
            }
            literals++;
        }
        *to++ = (uint8_t)(literals << 4 | copied);
        for (size_t i = 0; i < literals; i++) { /* There are too few for a call of memcpy. */
            *to++ = at[i];
        }
        at += literals + copied;
        position += literals + copied;
    }
    out->length = (size_t)(to - out->bytes);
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
