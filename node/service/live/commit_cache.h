/* Caches the newest records of the log in memory, with their part of the history index.
 *
 * The records are consecutive. They are indexed by the same code as in the stores, starting from the versions and
 * vector clocks that the aggregates had before each commit (node/model/priors.h). When a limit is reached, the older
 * half is evicted. Records that are still needed extend the limits by gs_commit_feed_backlog_windows. One thread owns a
 * cache. */
#ifndef GS_NODE_SERVICE_LIVE_COMMIT_CACHE_H
#define GS_NODE_SERVICE_LIVE_COMMIT_CACHE_H

#include "node/base/table.h"
#include "node/store/commit_feed.h"
#include "node/store/history.h"

enum {
    GS_COMMIT_CACHE_RECORDS = 4096,
    /* the limit on the records' total size; a single commit may exceed it and GS_COMMIT_CACHE_RECORDS */
    GS_COMMIT_CACHE_BYTES = 4 * 1024 * 1024,
    GS_COMMIT_CACHE_ORIGIN = 1 << 20 /* the cache numbers origins from here; stores use lower numbers */
};

struct gs_cached_record {
    uint8_t *bytes; /* the log record, followed by the list of aggregate versions that it produced; owned */
    size_t record_length, list_length;
};

/* A cache of the newest log records. Zero-initialize it, and fill the hash key `aggregates.secret` with random
 * bytes. */
struct gs_commit_cache {
    uint64_t first; /* the position of records[0] */
    struct gs_cached_record *records;
    uint32_t count, capacity;
    size_t bytes;
    struct gs_table aggregates;
    gs_origin *origins; /* indexed by origin number minus GS_COMMIT_CACHE_ORIGIN */
    uint32_t origin_count, origin_capacity;
};

/* Removes all records. The numbers that the cache has assigned to origins stay valid. */
void gs_commit_cache_clear(struct gs_commit_cache *cache);
void gs_commit_cache_close(struct gs_commit_cache *cache);

/* Copies a commit into the cache. Returns 0 or GS_ECORRUPT if its log positions or aggregate versions do not directly
 * follow the cached ones. An error clears the cache. The records from position `needed` on are evicted only at the
 * extended limits. */
int gs_commit_cache_add(struct gs_commit_cache *cache, const struct gs_fed_commit *commit, uint64_t needed);

/* Returns the log record at `position`, or NULL if it is not cached. The result is borrowed until the cache changes. */
const struct gs_cached_record *gs_commit_cache_record(const struct gs_commit_cache *cache, uint64_t position);
/* Returns the aggregate's cached entries of the history index, or NULL if there are none. They have consecutive,
 * ascending versions, and are borrowed until the cache changes. */
const struct gs_history_entry *gs_commit_cache_entries(const struct gs_commit_cache *cache, struct gs_slice type,
                                                       struct gs_slice id, uint32_t *ret_count);

#endif
