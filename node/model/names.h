/* Origins and version vectors under the names that the API prints, for results that outlive a step of the core. */
#ifndef GS_NODE_MODEL_NAMES_H
#define GS_NODE_MODEL_NAMES_H

#include "gossip/batch.h"

/* "region", or "region~XXXX" for an earlier incarnation. */
struct gs_origin_label {
    char text[GS_REGION_NAME_MAX + 8];
};

struct gs_named_seq {
    struct gs_origin_label origin;
    uint64_t seq;
};

struct gs_named_vector {
    struct gs_named_seq *items;
    uint32_t count;
};

#endif
