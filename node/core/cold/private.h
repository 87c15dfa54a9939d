/* The state of the modules in cold/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_COLD_PRIVATE_H
#define GS_NODE_CORE_COLD_PRIVATE_H

#include "node/core/cold/cold.h"

/* The state of the module cold.h. */
struct gs_cold {
    struct gs_evict recent;  /* the cells in memory that may be evicted, except those in `passing` */
    struct gs_evict passing; /* the cells that have not been written since they were loaded */
    size_t room, spare;      /* the memory limits in bytes, from gs_core_set_room */
    struct gs_cell **wanted; /* owned; the cells whose loads the next update requests */
    uint32_t wanted_count, wanted_capacity;
    struct gs_cold_wait *waits; /* owned; oldest first */
    uint32_t wait_count, wait_capacity;
    uint32_t under_way;      /* the number of loads in progress */
    uint32_t arrivals;       /* counts the events that delivered states; a waiting batch is retried after each */
    bool batches_wait;       /* a peer's batch is waiting for a state */
    uint64_t keeps, written; /* the numbers of the last checkpoint created and the last one stored */
    bool is_pressed;         /* memory is full, so states that cannot be evicted yet need a checkpoint soon */
    uint64_t again_mono_ms;  /* the time of the next eviction attempt, or 0 */
    uint64_t retry_mono_ms;  /* when waiting work is retried even if no state arrives, or 0 */
    struct gs_lost lost;
};

#endif
