/* The largest aggregates, by the memory that each took when it was last loaded or changed. */
#ifndef GS_NODE_MODEL_LARGEST_H
#define GS_NODE_MODEL_LARGEST_H

#include "node/model/timing.h"

enum { GS_LARGEST_MAX = 16 };

/* Zero-initialize it. */
struct gs_largest {
    uint64_t least_bytes; /* a new aggregate must be larger to get a place */
    struct gs_large {
        uint64_t hash, bytes; /* `bytes` is 0 for a free place */
        char name[GS_AGGREGATE_NAME_SIZE];
    } items[GS_LARGEST_MAX];
};

/* Records the size of the aggregate "type/id", and returns true if it has a place. Call it for each new size of an
 * aggregate that has a place, or that exceeds `least_bytes`. */
bool gs_largest_note(struct gs_largest *largest, uint64_t hash, struct gs_slice name, uint64_t bytes);

#endif
