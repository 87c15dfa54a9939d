/* Relations between the paths of fields. */
#ifndef GS_NODE_MODEL_PATHS_H
#define GS_NODE_MODEL_PATHS_H

#include <globalstate/delta.h>

/* True if one path is the other, or is below it. */
static inline bool gs_paths_overlap(const struct gs_path *a, const struct gs_path *b) {
    for (uint32_t i = 0; i < a->depth && i < b->depth; i++) {
        if (gs_slice_compare(a->names[i], b->names[i]) != 0) {
            return false;
        }
    }
    return true;
}

/* True if `inner` is `outer`, or is below it. */
static inline bool gs_path_contains(const struct gs_path *outer, const struct gs_path *inner) {
    return outer->depth <= inner->depth && gs_paths_overlap(outer, inner);
}

#endif
