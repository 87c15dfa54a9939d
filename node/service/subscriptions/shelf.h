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
    uint64_t made_ms; /* when the cache was created, in monotonic time */
};

/* Holds the record cache while no subscription uses it. A zeroed struct is empty. */
struct gs_shelf {
    _Atomic(struct gs_shelved *) cache;
};

/* Takes the shared cache of log records. Creates an empty one if the shared cache is in use or too old. The caller owns
 * the result until gs_shelf_return. */
struct gs_shelved *gs_shelf_take(struct gs_shelf *shelf);
/* Makes `cache` the shared cache of log records, takes ownership of it, and frees the previous one. With NULL, it only
 * frees the previous one. */
void gs_shelf_return(struct gs_shelf *shelf, struct gs_shelved *cache);

#endif
