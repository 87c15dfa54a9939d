/* Whole numbers in canonical values. Some encoders write every number as a float, so input may have 5.0 for 5. */
#ifndef GLOBALSTATE_WHOLE_H
#define GLOBALSTATE_WHOLE_H

#include <globalstate/codec.h>

/* True, with the number, if `value` is an integer or a float that equals a 64-bit integer. `value` may be empty. */
bool gs_whole_read(struct gs_slice value, int64_t *ret_integer);
/* Copies `value` into `arena`, and replaces each such float, at any depth, with its integer. 0 or GS_ENOMEM. */
int gs_whole_normalize(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_value);
/* True if two values differ in nothing but the spelling of numbers, at any depth: [1, 2.0] and [1.0, 2]. */
bool gs_value_same(struct gs_slice a, struct gs_slice b);

#endif
