/* The state of the modules in drain/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_DRAIN_PRIVATE_H
#define GS_NODE_CORE_DRAIN_PRIVATE_H

#include "node/core/drain/drain.h"

/* The state of the module drain.h. */
struct gs_drains {
    struct gs_drain *list; /* owned; at most one for each origin */
    uint32_t count, capacity;
    uint32_t open_count;
    bool changed;    /* a drain has changed since the last tick */
    bool is_walking; /* a scan is looking for dropped counters whose rights this node must now spend */
    size_t walked;   /* the number of buckets of core->cells.table scanned so far */
};

#endif
