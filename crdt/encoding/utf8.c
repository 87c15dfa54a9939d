#include "utf8.h"

#include <globalstate/codec.h>

#include <string.h>

/* Unicode 15, table 3-7: only the second byte has a range that depends on the first. */
static void second_byte_range(uint8_t lead, uint8_t *ret_low, uint8_t *ret_high) {
    *ret_low = 0x80;
    *ret_high = 0xBF;
    if (lead == 0xE0) {
        *ret_low = 0xA0; /* below: overlong */
    } else if (lead == 0xED) {
        *ret_high = 0x9F; /* above: surrogates */
    } else if (lead == 0xF0) {
        *ret_low = 0x90; /* below: overlong */
    } else if (lead == 0xF4) {
        *ret_high = 0x8F; /* above: past U+10FFFF */
    }
}

size_t gs_utf8_sequence(const uint8_t *bytes, size_t length) {
    uint8_t lead = bytes[0];
    if (lead < 0x80) {
        return 1;
    }
    if (lead < 0xC2 || lead > 0xF4) {
        return 0;
    }
    size_t size = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    if (length < size) {
        return 0;
    }
    uint8_t low;
    uint8_t high;
    second_byte_range(lead, &low, &high);
    if (bytes[1] < low || bytes[1] > high) {
        return 0;
    }
    for (size_t i = 2; i < size; i++) {
        if ((bytes[i] & 0xC0) != 0x80) {
            return 0;
        }
    }
    return size;
}

/* For 1 to 8 bytes, which overlapping loads cover without a loop. Most member names are that short. */
static bool is_short_ascii(const uint8_t *at, size_t length) {
    uint32_t head, tail;
    if (length < sizeof head) {
        return (at[0] | at[length / 2] | at[length - 1]) < 0x80;
    }
    memcpy(&head, at, sizeof head);
    memcpy(&tail, at + length - sizeof tail, sizeof tail);
    return ((head | tail) & UINT32_C(0x80808080)) == 0;
}

bool gs_utf8_valid(const void *bytes, size_t length) {
    const uint8_t *at = bytes;
    if (length > 0 && length <= 8 && is_short_ascii(at, length)) {
        return true;
    }
    while (length > 0) {
        if (length >= sizeof(uint64_t)) {
            uint64_t word;
            memcpy(&word, at, sizeof word);
            if ((word & UINT64_C(0x8080808080808080)) == 0) {
                at += sizeof word;
                length -= sizeof word;
                continue;
            }
        }
        size_t size = *at < 0x80 ? 1 : gs_utf8_sequence(at, length);
        if (size == 0) {
            return false;
        }
        at += size;
        length -= size;
    }
    return true;
}
