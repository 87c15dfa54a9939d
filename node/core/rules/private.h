/* The state of the modules in rules/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_RULES_PRIVATE_H
#define GS_NODE_CORE_RULES_PRIVATE_H

#include "node/core/rules/rules.h"

/* The rules of all types. The core owns them. */
struct gs_rulebook {
    struct gs_table types;      /* the rules, by type name */
    struct gs_scripts *scripts; /* the Lua runtime for checks; NULL until a schema has a check */
    uint64_t check_steps;       /* the cost of all checks of local writes so far */
    bool has_rehearsed;         /* see gs_checks_set_rehearsed */
    struct gs_gains gains;
    struct gs_judging judging;
    struct gs_measured_size *sizes;  /* a cache of aggregates' measured sizes (size_limit.h); owned, or NULL */
    uint32_t read_changes;           /* how often the `read` rules of any type have changed */
    struct gs_buffer reader_changes; /* this step's changes of read permissions, for gs_update (readers.h) */
};

#endif
