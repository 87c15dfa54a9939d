/* How much a delta enlarges a state, in bytes of compact JSON. The delta was prepared from the aggregate, and has not
 * been applied. A number or flag that only changes its value is not growth. All functions return 0 or GS_ENOMEM. */
#ifndef GLOBALSTATE_GROWTH_H
#define GLOBALSTATE_GROWTH_H

#include <globalstate/aggregate.h>

struct gs_growth {
    size_t added;      /* an upper bound of what the delta adds; 0 if it cannot enlarge the state */
    size_t values;     /* the number of fields and elements that it adds or enlarges */
    bool removes;      /* it may also remove or replace something */
    bool is_permanent; /* it stores a value in a remove-wins set, where a removal frees nothing */
};

/* Estimates the growth, in time proportional to the delta and the registers that it replaces. */
int gs_growth_estimate(const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                       struct gs_growth *ret_growth);
/* The difference in size, which may be negative. Costs a copy of the changed collections, or for a delta with many
 * changes, of the aggregate. */
int gs_growth_measure(const struct gs_aggregate *aggregate, const struct gs_delta *delta, int64_t *ret_bytes);
/* The size of the whole state, at the cost of rendering it. */
int gs_growth_measure_state(const struct gs_aggregate *aggregate, size_t *ret_bytes);

#endif
