/* The state of the modules in cold/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_COLD_PRIVATE_H
#define GS_NODE_CORE_COLD_PRIVATE_H

#include "node/core/cold/cold.h"

/* The state of the module cold.h. */
struct gs_cold {
    struct gs_evict recent;  /* cells that are not cold and may become so, … */
    struct gs_evict passing; /* … and those that were loaded and nobody has written to since */
    size_t room, spare;      /* gs_core_set_room */
    struct gs_cell **wanted; /* owned: to be asked for with the next update */
    uint32_t wanted_count, wanted_capacity;
    struct gs_cold_wait *waits; /* owned; oldest first */
    uint32_t wait_count, wait_capacity;
    uint32_t under_way;      /* loads */
    uint32_t arrivals;       /* events that brought states: a batch that waits looks again after each */
    bool batches_wait;       /* a batch of another region does */
    uint64_t keeps, written; /* number of the last keep that was made; of the last one that is on the disk */
    bool is_pressed;         /* there is no room, and what may not leave yet is to be kept soon */
    uint64_t again_mono_ms;  /* 0, or when to look again for who may leave */
    uint64_t retry_mono_ms;  /* 0, or when those who wait look again although nothing has come */
    struct gs_lost lost;
};

#endif
