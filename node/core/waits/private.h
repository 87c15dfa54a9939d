/* The state of the modules in waits/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_WAITS_PRIVATE_H
#define GS_NODE_CORE_WAITS_PRIVATE_H

#include "node/core/waits/waits.h"

/* The state of the module waits.h. */
struct gs_waits {
    struct gs_wait *list; /* owned, as are the vectors in it; oldest first */
    uint32_t count, capacity;
    bool news;                /* something has moved that somebody may wait for */
    bool shut;                /* nobody waits any more */
    bool any_reads;           /* all that is applied is news */
    uint64_t look_mono_ms;    /* the next look at the latest */
    uint64_t started_mono_ms; /* of the core's first step */
};

#endif
