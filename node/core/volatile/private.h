/* The state of the modules in volatile/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_VOLATILE_PRIVATE_H
#define GS_NODE_CORE_VOLATILE_PRIVATE_H

#include "node/core/volatile/volatile.h"

/* The state of the module volatile.h. */
struct gs_volatile {
    struct gs_table cells;
    struct gs_order listed; /* the cells whose aggregates exist */
    struct gs_volatile_cell *oldest, *newest;
    struct gs_volatile_cell **due; /* owned: a heap, the earliest first */
    uint32_t due_capacity;
    struct gs_volatile_cell *gone; /* the cells removed since the last step, whose names may still be read */
    uint64_t changes;
    size_t bytes;
    gs_hlc clock;          /* the clock of this node's newest volatile write */
    uint64_t send_mono_ms; /* when the next messages leave; 0: nothing is to be sent */
    uint64_t look_mono_ms; /* the next check for live members without a link */
    bool lacks_link;
    uint64_t refused; /* the number of states from peers that were rejected */
};

#endif
