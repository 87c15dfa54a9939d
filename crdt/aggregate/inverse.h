/* The inverse toward a state that is not an earlier one, and whose metadata therefore does not match (crdt/twin). */
#ifndef GS_CRDT_AGGREGATE_INVERSE_H
#define GS_CRDT_AGGREGATE_INVERSE_H

#include "crdt/types/type.h"

struct gs_inverse_guide {
    void *context;
    /* False if both states are known to be equal under a top-level name. */
    bool (*may_differ)(void *context, struct gs_slice name);
    /* These replace the counter's `invert` and the list's `diff`. `value` is that of `past`. */
    int (*invert_counter)(void *context, const union gs_store *now, bool alive, const union gs_store *past,
                          const struct gs_path *path, struct gs_op_list *list);
    int (*invert_list)(void *context, const struct gs_list *now, const struct gs_list *past, struct gs_slice value,
                       const struct gs_path *path, struct gs_op_list *list);
};

/* As gs_aggregate_inverse, which has no guide. With a guide, the operations also restore the notation of numbers. */
int gs_aggregate_inverse_guided(const struct gs_aggregate *now, const struct gs_aggregate *past,
                                const struct gs_inverse_guide *guide, struct gs_arena *arena, struct gs_op **ret_ops,
                                uint32_t *ret_count, struct gs_problem *problem);

#endif
