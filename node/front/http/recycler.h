/* Memory of one connection: blocks that its last request has given back are used again, so that the next one of the
 * same kind asks the system for none. For one thread at a time, as a connection is. Zero-initialise. */
#ifndef GS_NODE_HTTP_RECYCLER_H
#define GS_NODE_HTTP_RECYCLER_H

#include <globalstate/memory.h>

enum {
    GS_RECYCLER_BLOCKS = 4,           /* that are kept … */
    GS_RECYCLER_BYTES_MAX = 64 * 1024 /* … if they are no larger */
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
