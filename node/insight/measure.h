/* Pure functions that classify a change to a field and measure its magnitude. */
#ifndef GS_NODE_INSIGHT_MEASURE_H
#define GS_NODE_INSIGHT_MEASURE_H

#include <globalstate/delta.h>

enum gs_measure_kind {
    GS_MEASURE_NONE,
    GS_MEASURE_GAIN, /* An increase of a counter or score. */
    GS_MEASURE_LOSS,
    GS_MEASURE_NUMBER, /* The absolute value of a number that was set. */
    GS_MEASURE_LENGTH, /* The encoded length of a non-numeric value. */
    GS_MEASURE_COUNT   /* The number of elements that one event adds to a set or list. */
};

/* Classifies a change. `*ret_size` is positive unless the result is GS_MEASURE_NONE. */
enum gs_measure_kind gs_measure(const struct gs_change *change, double *ret_size);
/* Returns the number of elements that the change adds to a set or list. */
uint32_t gs_measure_elements(const struct gs_change *change);

#endif
