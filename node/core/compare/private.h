/* The state of the modules in compare/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_COMPARE_PRIVATE_H
#define GS_NODE_CORE_COMPARE_PRIVATE_H

#include "node/core/compare/compare.h"

/* The state of the module compare.h. */
struct gs_compares {
    struct gs_comparison *sessions[GS_COMPARES_MAX]; /* owned; NULL: free */
    uint64_t ids;
    uint64_t rebuild_numbers;
    struct gs_rebuild_slot *slots; /* owned; a slot's number encodes its index */
    uint32_t slot_count, slot_capacity;
    uint32_t *free_slots; /* owned; as large as `slots` */
    uint32_t free_count;
};

#endif
