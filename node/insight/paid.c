#include "node/insight/paid.h"

#include "node/model/op_properties.h"

enum { FEE_PART = 2 /* at most one of so many parts is a fee */ };

void gs_paid_read(struct gs_paid *ret_paid, const struct gs_event *event) {
    ret_paid->count = 0;
    for (uint32_t i = 0; event->change_count > 1 && i < event->change_count; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        for (uint32_t j = 0; j < delta->count && ret_paid->count < GS_PAID_MOVES_MAX; j++) {
            double size = 0;
            enum gs_measure_kind kind = gs_measure(&delta->changes[j], &size);
            if (kind == GS_MEASURE_GAIN || kind == GS_MEASURE_LOSS) {
                ret_paid->moves[ret_paid->count].aggregate = i;
                ret_paid->moves[ret_paid->count++].by = kind == GS_MEASURE_GAIN ? size : -size;
            }
        }
    }
}

bool gs_paid_gives(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (gs_op_size_of(delta->changes[i].kind) == GS_OP_SIZE_PAYMENT) {
            return true;
        }
    }
    return false;
}

bool gs_paid_has_moved(const struct gs_paid *paid, uint32_t aggregate, enum gs_measure_kind kind, double size) {
    for (uint32_t i = 0; i < paid->count; i++) {
        double gain = kind == GS_MEASURE_GAIN ? size : paid->moves[i].by;
        double loss = kind == GS_MEASURE_GAIN ? -paid->moves[i].by : size;
        if (paid->moves[i].aggregate != aggregate && gain > 0 && gain <= loss && loss <= FEE_PART * gain) {
            return true;
        }
    }
    return false;
}
