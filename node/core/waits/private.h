/* The state of the modules in waits/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_WAITS_PRIVATE_H
#define GS_NODE_CORE_WAITS_PRIVATE_H

#include "node/core/waits/waits.h"

/* The commands that wait for other regions (waits.h). */
struct gs_waits {
    struct gs_wait *list; /* owned, as are the vectors in it; oldest first */
    uint32_t count, capacity;
    bool news;                /* something has changed that may unblock a command */
    bool shut;                /* no more commands may wait */
    bool any_reads;           /* a read is waiting, so any applied event may unblock it */
    uint64_t look_mono_ms;    /* the latest time of the next retry */
    uint64_t started_mono_ms; /* the time of the core's first step */
};

#endif
