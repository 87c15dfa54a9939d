#include "node/base/shard.h"

#include <stdio.h>
#include <string.h>
#include <zlib.h>

struct gs_slice gs_shard_tag(struct gs_slice id) {
    for (size_t at = 0; at + 1 < id.length; at++) {
        if (id.bytes[at] == ':' && id.bytes[at + 1] == ':') {
            return gs_slice_make(id.bytes, at);
        }
    }
    return id;
}

uint32_t gs_shard_of(struct gs_slice id, uint32_t count) {
    const struct gs_slice tag = gs_shard_tag(id);
    return count == 0 ? 0 : (uint32_t)crc32_z(0, tag.bytes, tag.length) % count;
}

/* Every valid number has one or two digits. */
static bool parse_number(struct gs_slice text, uint32_t max, uint32_t *ret_number) {
    uint32_t number = 0;
    if (text.length == 0 || text.length > 2 || (text.length == 2 && text.bytes[0] == '0')) {
        return false;
    }
    for (size_t at = 0; at < text.length; at++) {
        if (text.bytes[at] < '0' || text.bytes[at] > '9') {
            return false;
        }
        number = number * 10 + (uint32_t)(text.bytes[at] - '0');
    }
    if (number > max) {
        return false;
    }
    *ret_number = number;
    return true;
}

bool gs_shard_parse_index(struct gs_slice text, uint32_t *ret_index) {
    return parse_number(text, GS_SHARDS_MAX - 1, ret_index);
}

bool gs_shard_parse(struct gs_slice text, struct gs_shard *ret_shard) {
    const uint8_t *slash = text.length > 0 ? memchr(text.bytes, '/', text.length) : NULL;
    struct gs_shard shard = {0};
    if (slash == NULL) {
        return false;
    }
    const size_t before = (size_t)(slash - text.bytes);
    if (!gs_shard_parse_index(gs_slice_make(text.bytes, before), &shard.index) ||
        !parse_number(gs_slice_make(slash + 1, text.length - before - 1), GS_SHARDS_MAX, &shard.count) ||
        shard.index >= shard.count) {
        return false;
    }
    *ret_shard = shard;
    return true;
}

void gs_shard_format(struct gs_shard shard, char ret_text[GS_SHARD_TEXT_SIZE]) {
    ret_text[0] = '\0';
    if (shard.count > 0 && shard.count <= GS_SHARDS_MAX && shard.index < GS_SHARDS_MAX) {
        (void)snprintf(ret_text, GS_SHARD_TEXT_SIZE, "%u/%u", shard.index, shard.count);
    }
}
