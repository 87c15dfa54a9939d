/* The state of the modules in compare/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_COMPARE_PRIVATE_H
#define GS_NODE_CORE_COMPARE_PRIVATE_H

#include "node/core/compare/compare.h"

/* The state of the digest comparisons with other regions (compare.h). */
struct gs_compares {
    struct gs_comparison *sessions[GS_COMPARES_MAX]; /* the running comparisons; owned; unused entries are NULL */
    uint64_t ids;
    uint64_t rebuild_numbers;
    /* One slot for each request to rebuild an aggregate from the log; owned. The request's number modulo
     * GS_REBUILDS_MAX is the slot's index. */
    struct gs_rebuild_slot *slots;
    uint32_t slot_count, slot_capacity;
    uint32_t *free_slots; /* the indexes of the unused `slots`; owned, with room for all slots */
    uint32_t free_count, free_capacity;
};

#endif
