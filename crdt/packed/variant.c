#include "crdt/packed/variant.h"

#include "crdt/packed/pages.h"

#include <string.h>

enum { MARK = 0x40 }; /* A field's encoding begins with the head of a short array, which lacks this bit. */

/* The last bytes of the stored form. The encodings share their first `prefix` and their last `suffix` bytes. */
struct trailer {
    uint16_t full_length, prefix, suffix;
};

void gs_variant_merge(struct gs_buffer *out, size_t full_length) {
    if (out->failed != 0) {
        return;
    }
    const uint8_t *full = out->bytes;
    uint8_t *canonical = out->bytes + full_length;
    const size_t length = out->length - full_length;
    const size_t shared = length < full_length ? length : full_length;
    size_t prefix = 0;
    size_t suffix = 0;
    while (prefix < shared && full[prefix] == canonical[prefix]) {
        prefix++;
    }
    while (prefix + suffix < shared && full[full_length - 1 - suffix] == canonical[length - 1 - suffix]) {
        suffix++;
    }
    memmove(canonical, canonical + prefix, length - prefix - suffix);
    out->length -= prefix + suffix;
    if (prefix < length || length != full_length) {
        const struct trailer trailer = {(uint16_t)full_length, (uint16_t)prefix, (uint16_t)suffix};
        out->bytes[0] |= MARK;
        gs_buffer_append(out, &trailer, sizeof trailer);
    }
}

size_t gs_variant_select(uint8_t *bytes, size_t length, enum gs_encode_form form) {
    struct trailer trailer;
    uint8_t middle[GS_SLOT_BYTES_MAX];
    if ((bytes[0] & MARK) == 0) {
        return length;
    }
    bytes[0] ^= MARK;
    memcpy(&trailer, bytes + length - sizeof trailer, sizeof trailer);
    if (form == GS_ENCODE_FULL) {
        return trailer.full_length;
    }
    const size_t middle_length = length - sizeof trailer - trailer.full_length;
    memcpy(middle, bytes + trailer.full_length, middle_length);
    memmove(bytes + trailer.prefix + middle_length, bytes + trailer.full_length - trailer.suffix, trailer.suffix);
    memcpy(bytes + trailer.prefix, middle, middle_length);
    return trailer.prefix + middle_length + trailer.suffix;
}
