/* Keeps the resident memory of the process within GS_MEMORY_BYTES. Everything counts, because the measure is what the
 * operating system reports; the cache of states and responses gets what the rest leaves.
 *
 * The allocator seldom returns freed memory, but reuses it. So the cache gives up each excess once, and shrinks again
 * only if the process grows further. */
#ifndef GS_NODE_RUNTIME_HEALTH_MEMORY_BUDGET_H
#define GS_NODE_RUNTIME_HEALTH_MEMORY_BUDGET_H

#include <stdint.h>

/* Set `bytes`, and zero the other members. */
struct gs_memory_budget {
    uint64_t bytes;
    uint64_t excess; /* the most by which the process has exceeded the budget since it was last within it */
    uint64_t room;
};

/* Returns the bytes that the cache may hold, which is at least a sixteenth of the budget. `cached` is what it holds
 * now. Call it several times a second. */
uint64_t gs_memory_budget_room(struct gs_memory_budget *budget, uint64_t resident, uint64_t cached);

#endif
