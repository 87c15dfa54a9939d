/* The memory of one request at a time. Blocks that a request has freed are kept for the next one, so that a request of
 * the same kind allocates nothing. Only one thread at a time may use a recycler. Zero-initialize. */
#ifndef GS_NODE_HTTP_RECYCLER_H
#define GS_NODE_HTTP_RECYCLER_H

#include <globalstate/memory.h>

enum {
    GS_RECYCLER_BLOCKS = 8,           /* that are kept … */
    GS_RECYCLER_BYTES_MAX = 16 * 1024 /* … if they are no larger */
};

struct gs_recycler {
    struct gs_memory memory;
    struct gs_recycled *kept[GS_RECYCLER_BLOCKS]; /* owned */
};

/* What arenas and buffers take; the recycler must not move any more. */
struct gs_memory *gs_recycler_memory(struct gs_recycler *recycler);
/* Everything was given back. */
void gs_recycler_close(struct gs_recycler *recycler);

#endif
