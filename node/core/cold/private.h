/* The state of the modules in cold/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_COLD_PRIVATE_H
#define GS_NODE_CORE_COLD_PRIVATE_H

#include "node/core/cold/backpressure.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/redo.h"
#include "node/core/cold/scan.h"

struct gs_load_queue {
    struct gs_cell **cells; /* the array is owned */
    uint32_t count, capacity;
};

/* The state for evicting aggregates from memory and loading them again (cold.h). */
struct gs_cold {
    struct gs_evict recent;  /* the aggregates in memory that may be evicted, except those in `passing` */
    struct gs_evict passing; /* the aggregates that have not been written since they were loaded */
    /* Memory limits in bytes (gs_core_set_room). Above `spare`, aggregates that were only read are evicted; above
     * `room`, written ones are too. */
    size_t room, spare;
    struct gs_load_queue wanted, background; /* the loads that have yet to start */
    uint32_t served_arrivals;                /* the value of `arrivals` when background loads were last considered */
    uint64_t busy_until_mono_ms;             /* until then, fewer background loads are in progress */
    uint64_t owed_mono_ms;                   /* from then on, a background load may start beyond their limit */
    uint32_t under_way;                      /* the number of loads in progress */
    uint32_t arrivals; /* counts deliveries of loaded states and timed retries; waiting batches retry after each */
    bool batches_wait; /* a peer's batch is waiting for an evicted aggregate */
    uint64_t keeps, written; /* the numbers of the last checkpoint created and the last one stored */
    bool is_pressed;         /* memory is full, so states that cannot be evicted yet need a checkpoint soon */
    bool is_stalled;         /* the last eviction attempt ran out of states to evict, although memory is full */
    bool lacks_second_level; /* see gs_cold_set_second_level */
    uint64_t again_mono_ms;  /* the time of the next eviction attempt, or 0 */
    uint64_t retry_mono_ms;  /* when waiting work is retried even if no state arrives, or 0 */
    uint64_t rights_mono_ms; /* the time of gs_cold_await_rights, or 0 if no states with rights are awaited */
    struct gs_backpressure backpressure;
    struct gs_lost lost;
    struct gs_redo redo;
    struct gs_scan scan;
};

#endif
