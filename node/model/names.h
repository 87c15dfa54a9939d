/* Origins and version vectors with the region names that the API prints. The names are copies, so a command's result
 * stays valid when the core's state changes. */
#ifndef GS_NODE_MODEL_NAMES_H
#define GS_NODE_MODEL_NAMES_H

#include "gossip/batch.h"

/* An origin's name in the API: "region", or "region~XXXX" for an earlier incarnation. */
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
