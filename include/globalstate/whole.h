/* Handles whole numbers in MessagePack values. Some encoders write every number as a float, so input may have 5.0 for
 * 5. */
#ifndef GLOBALSTATE_WHOLE_H
#define GLOBALSTATE_WHOLE_H

#include <globalstate/codec.h>

/* Sets `*ret_integer` and returns true if the encoded `value` is an integer, or a float that equals a 64-bit integer.
 * `value` may be empty. */
bool gs_whole_read(struct gs_slice value, int64_t *ret_integer);
/* Copies the encoded `value` into `arena`. At any depth, a float that equals a 64-bit integer is replaced with that
 * integer. Returns 0 or GS_ENOMEM. */
int gs_whole_normalize(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_value);
/* True if two encoded values are equal when integers and floats are compared numerically, at any depth. For example,
 * [1, 2.0] equals [1.0, 2]. */
bool gs_value_same(struct gs_slice a, struct gs_slice b);

#endif
