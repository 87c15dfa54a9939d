/* The memory of one request at a time. Blocks that a request has freed are kept for the next one, so that a request of
 * the same kind allocates nothing. Only one thread at a time may use a recycler. Zero-initialize. */
#ifndef GS_NODE_BASE_RECYCLER_H
#define GS_NODE_BASE_RECYCLER_H

#include <globalstate/memory.h>

enum {
    GS_RECYCLER_BLOCKS = 8,           /* the most blocks that are retained */
    GS_RECYCLER_BYTES_MAX = 16 * 1024 /* the size of the largest block that is retained */
};

struct gs_recycler {
    struct gs_memory memory;
    struct gs_recycled *spare[GS_RECYCLER_BLOCKS]; /* owned */
};

/* Returns the allocator for arenas and buffers. The recycler must not be moved afterward. */
struct gs_memory *gs_recycler_memory(struct gs_recycler *recycler);
/* Frees the memory blocks that were retained for reuse. All allocations from the recycler must have been freed. */
void gs_recycler_close(struct gs_recycler *recycler);

#endif
