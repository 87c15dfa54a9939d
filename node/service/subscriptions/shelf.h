/* The one cache of decoded log records that all subscriptions share.
 *
 * A subscription takes the cache while it reads the log and returns it afterwards. One that finds it taken gets an
 * empty cache, and only one is retained. Memory therefore depends on the number of history readers, not of
 * subscriptions. Any thread may call. */
#ifndef GS_NODE_SUBSCRIPTIONS_SHELF_H
#define GS_NODE_SUBSCRIPTIONS_SHELF_H

#include "node/history/past.h"

#include <stdatomic.h>

struct gs_shelved {
    struct gs_past_records records;
    uint64_t generation; /* the generation of the store from which the records were read */
    uint64_t made_ms;    /* monotonic */
};

/* Holds the record cache while no subscription uses it. A zeroed struct is empty. */
struct gs_shelf {
    _Atomic(struct gs_shelved *) cache;
};

/* The caller owns the result until it calls gs_shelf_return. Returns NULL when out of memory. */
struct gs_shelved *gs_shelf_take(struct gs_shelf *shelf, uint64_t generation);
/* Takes `cache`, and frees the one that was there. NULL empties the shelf. */
void gs_shelf_return(struct gs_shelf *shelf, struct gs_shelved *cache);

#endif
