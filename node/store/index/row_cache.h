/* A cache of the merged rows of aggregates. Indexing an event needs its aggregate's version and vector clock. Reading
 * them from a table of a million rows costs more than all other work on the event; this cache costs one memory access.
 *
 * A slot has 32 bytes: a keyed 96-bit hash of the name, and the row. A row that does not fit is not cached, which
 * happens if more than two or three origins have written the aggregate. The cache grows with its contents up to
 * GS_ROW_CACHE_BYTES and then evicts rows. One thread uses it. */
#ifndef GS_NODE_STORE_INDEX_ROW_CACHE_H
#define GS_NODE_STORE_INDEX_ROW_CACHE_H

#include "node/store/index/pending.h"

enum { GS_ROW_CACHE_BYTES = 64 * 1024 * 1024 };

/* A zeroed cache is empty. */
struct gs_row_cache {
    struct gs_row_slot *slots; /* The array of `capacity` slots; owned. */
    size_t capacity, count;
    uint8_t secret[16];
    struct gs_buffer scratch;
};

/* Frees the contents and leaves the cache empty. */
void gs_row_cache_clear(struct gs_row_cache *cache);
/* Caches an aggregate's index row, whose number must not be 0. If the row cannot be cached, any older row of the
 * aggregate is removed from the cache. */
void gs_row_cache_put(struct gs_row_cache *cache, struct gs_slice type, struct gs_slice id,
                      const struct gs_pending_row *row);
/* Looks up an aggregate's index row, and returns false if it is not cached. `ret_row->vector` may end with padding, and
 * is valid until the cache changes. */
bool gs_row_cache_get(const struct gs_row_cache *cache, struct gs_slice type, struct gs_slice id,
                      struct gs_pending_row *ret_row);

#endif
