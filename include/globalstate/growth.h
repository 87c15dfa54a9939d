/* How much a delta enlarges a state, in bytes of compact JSON. The delta was prepared from the aggregate, and has not
 * been applied. A number or flag that only changes its value is not growth. All functions return 0 or GS_ENOMEM. */
#ifndef GLOBALSTATE_GROWTH_H
#define GLOBALSTATE_GROWTH_H

#include <globalstate/aggregate.h>

struct gs_growth {
    size_t added;      /* An upper bound on the bytes that the delta adds; 0 if it cannot enlarge the state. */
    size_t values;     /* The number of fields and elements that the delta adds or enlarges. */
    bool removes;      /* The delta may also remove or replace data. */
    bool is_permanent; /* The delta stores a value in a remove-wins set, where a removal frees nothing. */
};

/* Estimates how much `delta` would enlarge the aggregate's JSON. The time is proportional to the size of the delta and
 * of the registers that it replaces. */
int gs_growth_estimate(const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                       struct gs_growth *ret_growth);
/* Sets `*ret_bytes` to the number of bytes by which `delta` would enlarge the aggregate's JSON, which may be negative.
 * It copies the changed collections, or the whole aggregate if the delta has many changes. */
int gs_growth_measure(const struct gs_aggregate *aggregate, const struct gs_delta *delta, int64_t *ret_bytes);
/* Sets `*ret_bytes` to the size of the aggregate's state as compact JSON. It renders the whole state to do so. */
int gs_growth_measure_state(const struct gs_aggregate *aggregate, size_t *ret_bytes);

#endif
