/* The history reader for live streams. It serves the newest log records from memory (commit_cache.h), and the rest from
 * the store.
 *
 * The cache is used once the store's history index has reached the first cached record. From then on, `begin` does not
 * access the store, and the first method that needs older data starts a read transaction. That transaction may include
 * newer records than `extent` reported. If retention has removed events meanwhile, or the index ends before the cache
 * begins, the method fails with GS_EIO, and the next `begin` starts from the store again.
 *
 * The reader lacks the optional methods `entries_from` and `removed_version`. One thread owns it. */
#ifndef GS_NODE_SERVICE_LIVE_CACHED_READER_H
#define GS_NODE_SERVICE_LIVE_CACHED_READER_H

#include "node/history/pool.h"
#include "node/store/commit_feed.h"

/* Creates a history reader that caches the commits of `feed`, and reads older records from `pool`. It borrows both, and
 * must be the only user of the feed and of gs_history_follow, whose errors its `begin` method can also return. */
struct gs_history_reader *gs_cached_reader_new(struct gs_history_pool *pool, struct gs_commit_feed *feed);

/* Makes the next transaction continue at `position`. It starts from the store if the cache has evicted that record. */
void gs_cached_reader_seek(struct gs_history_reader *history, uint64_t position);
/* While `retains` is true, the cache grows to its extended limits before it evicts a record. It always does so for
 * records that are unread or that the store's index lacks. */
void gs_cached_reader_retain(struct gs_history_reader *history, bool retains);
/* Finds the version that the aggregate had before the record at `position`. Returns false if that needs the store. */
bool gs_cached_reader_version_before(struct gs_history_reader *history, struct gs_slice type, struct gs_slice id,
                                     uint64_t position, uint64_t *ret_version);
/* Makes the next read transaction ask the store where the log ends, because the store can have commits that are not
 * cached yet. */
void gs_cached_reader_refresh(struct gs_history_reader *history);
/* Frees the cached records, and stops receiving new commits until the next read transaction begins. No transaction may
 * be open. */
void gs_cached_reader_suspend(struct gs_history_reader *history);

#endif
