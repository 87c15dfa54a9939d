/* The state of the modules in drain/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_DRAIN_PRIVATE_H
#define GS_NODE_CORE_DRAIN_PRIVATE_H

#include "node/core/drain/drain.h"

/* The drains that this node knows of, and the progress of their background work (drain.h). */
struct gs_drains {
    struct gs_drain *list; /* the latest drain of each origin that has had one; owned */
    uint32_t count, capacity;
    uint32_t open_count;
    bool changed; /* a drain has changed since the last tick */
    /* A scan is looking for deleted bounded counters whose remaining rights this node must now spend, so that the
     * counters can be removed. */
    bool is_walking;
    size_t walked; /* the number of buckets of core->cells.table scanned so far */
};

#endif
