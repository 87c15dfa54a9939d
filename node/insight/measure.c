#include "node/insight/measure.h"

#include "node/model/op_properties.h"

#include <globalstate/schema.h>

#include <math.h>

static enum gs_measure_kind moved(double by, double *ret_size) {
    *ret_size = fabs(by);
    return by > 0 ? GS_MEASURE_GAIN : by < 0 ? GS_MEASURE_LOSS : GS_MEASURE_NONE;
}

static enum gs_measure_kind valued(struct gs_slice value, double *ret_size) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    enum gs_kind kind = value.length > 0 ? gs_peek_kind(&reader) : GS_KIND_NIL;
    if (kind == GS_KIND_INT || kind == GS_KIND_DOUBLE) {
        *ret_size = fabs(kind == GS_KIND_INT ? (double)gs_read_int(&reader) : gs_read_double(&reader));
        return *ret_size > 0 ? GS_MEASURE_NUMBER : GS_MEASURE_NONE;
    }
    *ret_size = (double)value.length;
    return kind == GS_KIND_NIL || kind == GS_KIND_BOOL ? GS_MEASURE_NONE : GS_MEASURE_LENGTH;
}

enum gs_measure_kind gs_measure(const struct gs_change *change, double *ret_size) {
    *ret_size = 0;
    switch (gs_op_size_of(change->kind)) {
    case GS_OP_SIZE_AMOUNT:
        return moved((double)change->by, ret_size);
    case GS_OP_SIZE_GAIN:
        return moved((double)gs_change_gain(change), ret_size);
    case GS_OP_SIZE_INITIAL: /* what the counter begins with */
        return moved((double)change->bound + (double)change->by, ret_size);
    case GS_OP_SIZE_VALUE:
    case GS_OP_SIZE_ELEMENT:
    case GS_OP_SIZE_ENTRIES:
        return valued(change->value, ret_size);
    case GS_OP_SIZE_SCORE:
        *ret_size = fabs((double)change->by);
        return *ret_size > 0 ? GS_MEASURE_NUMBER : GS_MEASURE_NONE;
    default:
        return GS_MEASURE_NONE;
    }
}

uint32_t gs_measure_elements(const struct gs_change *change) {
    const enum gs_op_size size = gs_op_size_of(change->kind);
    if (size == GS_OP_SIZE_ENTRIES) {
        return gs_change_last_index(change) - change->index + 1;
    }
    return size == GS_OP_SIZE_ELEMENT ? 1 : 0;
}
