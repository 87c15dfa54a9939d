/* The hub's history reader: it serves the end of the log from the commit cache, and the rest from the store.
 *
 * The cache is used once the store's index has reached its first record. From then on, `begin` does not access the
 * store, and the first method that needs older data starts a read transaction. That transaction may include newer
 * records than `extent` reported. If it does not fit the cache, because retention has moved the base or the index ends
 * before the cache, the method fails with GS_EIO, and the next `begin` starts from the store again.
 *
 * The reader has no `entries_from` and no `removed_version`. One thread owns it. */
#ifndef GS_NODE_SERVICE_LIVE_CACHED_READER_H
#define GS_NODE_SERVICE_LIVE_CACHED_READER_H

#include "node/history/pool.h"
#include "node/runtime/gateway/commit_feed.h"

/* Borrows both arguments, and becomes the feed's consumer and the pool's follower. `begin` can also return the errors
 * of gs_history_follow. Returns NULL when out of memory. */
struct gs_history_reader *gs_cached_reader_new(struct gs_history_pool *pool, struct gs_commit_feed *feed);

/* Makes the next transaction continue at `position`. It starts from the store if the cache has evicted that record. */
void gs_cached_reader_seek(struct gs_history_reader *history, uint64_t position);
/* The next transaction takes the end of the log from the store, which can be ahead of the feed. */
void gs_cached_reader_refresh(struct gs_history_reader *history);
/* Frees the cache, and stops the feed until the next `begin`. No transaction may be open. */
void gs_cached_reader_suspend(struct gs_history_reader *history);

#endif
