/* The first cache level: the current view of every aggregate that somebody has read and nobody has changed since.
 *
 * The loop puts and forgets (when what it shows is stored, before the writer gets its answer); any thread reads.
 * Sharded by key, one lock a shard, held for a lookup only. Bounded in bytes, which are counted exactly; a shard that
 * is full forgets by node/base/evict.h: somebody who reads everything once pushes little of it out. */
#ifndef GS_NODE_SERVE_VIEW_CACHE_H
#define GS_NODE_SERVE_VIEW_CACHE_H

#include "node/model/view.h"

struct gs_view_cache;

/* `bytes_max`: of all of them together. */
struct gs_view_cache *gs_view_cache_new(size_t bytes_max, const uint8_t secret[16]);
void gs_view_cache_free(struct gs_view_cache *cache);

/* A reference, or NULL. */
struct gs_view *gs_view_cache_get(struct gs_view_cache *cache, struct gs_slice key);
/* Takes over from whatever was there; retains `view`. If it is larger than a shard's room, the key is forgotten
 * instead. */
void gs_view_cache_put(struct gs_view_cache *cache, struct gs_view *view);
void gs_view_cache_forget(struct gs_view_cache *cache, struct gs_slice key);
void gs_view_cache_clear(struct gs_view_cache *cache);
/* From now on they may take so much. */
void gs_view_cache_set_room(struct gs_view_cache *cache, size_t bytes_max);

/* Appends the names of up to `max` of them as an array of texts, those that will stay longest first. */
void gs_view_cache_write_names(struct gs_view_cache *cache, uint32_t max, struct gs_buffer *out);

struct gs_view_cache_stats {
    uint64_t hits, misses, evictions;
    size_t bytes;
};
void gs_view_cache_get_stats(struct gs_view_cache *cache, struct gs_view_cache_stats *ret_stats);

#endif
