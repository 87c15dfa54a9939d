#include "node/store/compression.h"

#include "gossip/compress.h"
#include "node/base/assertion.h"

#include <string.h>
#include <zstd.h>

enum { LEVEL = 1 };

bool gs_is_compressed(struct gs_slice stored) {
    static const uint8_t magic[] = {0x28, 0xb5, 0x2f, 0xfd};
    return stored.length >= sizeof magic && memcmp(stored.bytes, magic, sizeof magic) == 0;
}

struct gs_slice gs_value_compress(struct gs_slice value, struct gs_buffer *room) {
    GS_ASSERT(!gs_is_compressed(value));
    const size_t bound = ZSTD_compressBound(value.length);
    room->length = 0;
    uint8_t *frame = gs_buffer_reserve(room, bound);
    const size_t length = ZSTD_compress(frame, bound, value.bytes, value.length, LEVEL);
    return !ZSTD_isError(length) && length < value.length - value.length / 8 ? gs_slice_make(frame, length) : value;
}

int gs_value_expand(struct gs_slice *value, size_t length_max, struct gs_buffer *room) {
    if (!gs_is_compressed(*value)) {
        return 0;
    }
    const unsigned long long length = ZSTD_getFrameContentSize(value->bytes, value->length);
    room->length = 0;
    const int error = length <= length_max ? gs_decompress(*value, (size_t)length, room) : GS_ECORRUPT;
    if (error == 0) {
        *value = gs_slice_make(room->bytes, room->length);
    }
    return error == GS_EFORMAT ? GS_ECORRUPT : error;
}
