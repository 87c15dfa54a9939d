/* Decides when the allocator should return its free pages to the operating system.
 *
 * After a stall, thousands of responses are in memory at once. The allocator keeps their pages, because objects with a
 * longer life lie between them. A trim delays the node's threads, so it happens only after the memory outside the cache
 * has grown by an eighth of the process. The burst may not be over by then, so the trim is repeated at growing
 * intervals. Growth that outlasts all attempts is in use. */
#ifndef GS_NODE_RUNTIME_HEALTH_MEMORY_TRIM_H
#define GS_NODE_RUNTIME_HEALTH_MEMORY_TRIM_H

#include <stdbool.h>
#include <stdint.h>

/* Zero it before the first call. */
struct gs_memory_trim {
    uint64_t in_use; /* the least memory outside the cache since the last attempt of a series */
    uint64_t due_ms; /* 0: there is no growth to return */
    uint32_t attempts;
};

/* `cached` is the part of the resident bytes that the cache holds. Call it several times a second. */
bool gs_memory_trim_is_due(struct gs_memory_trim *trim, uint64_t resident, uint64_t cached, uint64_t now_ms);

#endif
