#include "node/model/rewind_point.h"

#include <globalstate/codec.h>

void gs_rewind_point_write(const struct gs_rewind_point *point, struct gs_buffer *out) {
    gs_write_array(out, 4 + GS_KEEP_JOURNALS);
    gs_write_uint(out, point->low);
    gs_write_uint(out, point->position);
    gs_write_bool(out, point->is_attested);
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        gs_write_uint(out, point->last[i]);
    }
    gs_write_bin(out, point->core.bytes, point->core.length);
}

bool gs_rewind_point_read(struct gs_slice bytes, struct gs_rewind_point *ret_point) {
    struct gs_rewind_point point = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    gs_read_array_exact(&reader, 4 + GS_KEEP_JOURNALS);
    point.low = gs_read_uint(&reader);
    point.position = gs_read_uint(&reader);
    point.is_attested = gs_read_bool(&reader);
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        point.last[i] = gs_read_uint(&reader);
    }
    point.core = gs_read_bin(&reader, SIZE_MAX);
    if (gs_reader_finish(&reader) != 0) {
        return false;
    }
    *ret_point = point;
    return true;
}
