#include "node/insight/count_sketch.h"

#include <math.h>

/* The median of five normal values has 0.54 times their standard deviation. The margin is six of these, because a top
 * list selects the largest errors among millions of names. */
#define MARGIN_IN_ROW_DEVIATIONS (6 * 0.54)

/* Each row uses its own bits of the hash: the lowest is the sign, the others are the column. */
static uint32_t bits_of(uint64_t hash, int row) {
    return (uint32_t)(hash >> (row * (GS_COUNT_SKETCH_BITS + 1))) % (2 * GS_COUNT_SKETCH_WIDTH);
}

static int64_t signed_value(uint32_t counter) {
    return counter <= INT32_MAX ? (int64_t)counter : (int64_t)counter - (INT64_C(1) << 32);
}

void gs_count_sketch_add(struct gs_count_sketch *sketch, uint64_t hash, uint64_t count) {
    for (int row = 0; row < GS_COUNT_SKETCH_ROWS; row++) {
        uint32_t bits = bits_of(hash, row);
        sketch->counters[row][bits / 2] += bits % 2 == 0 ? (uint32_t)count : 0U - (uint32_t)count;
    }
}

void gs_count_sketch_merge(struct gs_count_sketch *sketch, const struct gs_count_sketch *other) {
    for (int row = 0; row < GS_COUNT_SKETCH_ROWS; row++) {
        for (int column = 0; column < GS_COUNT_SKETCH_WIDTH; column++) {
            sketch->counters[row][column] += other->counters[row][column];
        }
    }
}

uint64_t gs_count_sketch_estimate(const struct gs_count_sketch *sketch, uint64_t hash) {
    int64_t sorted[GS_COUNT_SKETCH_ROWS];
    for (int row = 0; row < GS_COUNT_SKETCH_ROWS; row++) {
        uint32_t bits = bits_of(hash, row);
        int64_t value = signed_value(sketch->counters[row][bits / 2]) * (bits % 2 == 0 ? 1 : -1);
        int at = row;
        for (; at > 0 && sorted[at - 1] > value; at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = value;
    }
    int64_t median = sorted[GS_COUNT_SKETCH_ROWS / 2];
    return median > 0 ? (uint64_t)median : 0;
}

uint64_t gs_count_sketch_error(const struct gs_count_sketch *sketch) {
    double squares = 0;
    for (int row = 0; row < GS_COUNT_SKETCH_ROWS; row++) {
        for (int column = 0; column < GS_COUNT_SKETCH_WIDTH; column++) {
            double value = (double)signed_value(sketch->counters[row][column]);
            squares += value * value;
        }
    }
    return (uint64_t)ceil(MARGIN_IN_ROW_DEVIATIONS * sqrt(squares / (GS_COUNT_SKETCH_ROWS * GS_COUNT_SKETCH_WIDTH)));
}
