/* What a change to a field amounts to: a kind and a size, if it has any. Pure. */
#ifndef GS_NODE_INSIGHT_MEASURE_H
#define GS_NODE_INSIGHT_MEASURE_H

#include <globalstate/delta.h>

enum gs_measure_kind {
    GS_MEASURE_NONE,
    GS_MEASURE_GAIN, /* of a counter or a score */
    GS_MEASURE_LOSS,
    GS_MEASURE_NUMBER, /* that was set: its distance from 0 */
    GS_MEASURE_LENGTH, /* of a value that is no number, encoded */
    GS_MEASURE_COUNT   /* of elements that one event puts into a set or a list */
};

/* `ret_size`: greater than 0, but for GS_MEASURE_NONE. */
enum gs_measure_kind gs_measure(const struct gs_change *change, double *ret_size);
/* How many elements it puts into a set or a list. */
uint32_t gs_measure_elements(const struct gs_change *change);

#endif
