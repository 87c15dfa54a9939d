/* The state of the modules in rules/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_RULES_PRIVATE_H
#define GS_NODE_CORE_RULES_PRIVATE_H

#include "node/core/rules/rules.h"

/* All that are in force; owned by the core. */
struct gs_rulebook {
    struct gs_table types;      /* by type */
    struct gs_scripts *scripts; /* where checks run; NULL until there is one */
    uint32_t personal_count;    /* of types that are personal */
    struct gs_gains gains;
    struct gs_judging judging;
    struct gs_measured_size *sizes;  /* a cache for size_limit.h; owned, or NULL */
    struct gs_buffer reader_changes; /* of this step, for gs_update (readers.h) */
};

#endif
