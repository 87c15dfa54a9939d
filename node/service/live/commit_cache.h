/* The newest records of the log with their history index, in memory.
 *
 * The records are consecutive. Their index is computed by the stores' own projection, starting from the priors of each
 * commit. When a limit is reached, the older half is evicted. One thread owns a cache. */
#ifndef GS_NODE_SERVICE_LIVE_COMMIT_CACHE_H
#define GS_NODE_SERVICE_LIVE_COMMIT_CACHE_H

#include "node/base/table.h"
#include "node/runtime/gateway/commit_feed.h"
#include "node/store/history.h"

enum {
    GS_COMMIT_CACHE_RECORDS = 4096,
    GS_COMMIT_CACHE_BYTES = 4 * 1024 * 1024, /* the total size of the records; one commit may exceed either limit */
    GS_COMMIT_CACHE_ORIGIN = 1 << 20         /* the first origin number in version lists; stores use lower ones */
};

struct gs_cached_record {
    uint8_t *bytes; /* owned: the record, and then its version list */
    size_t record_length, list_length;
};

/* Zero-initialize, and set the table's secret. */
struct gs_commit_cache {
    uint64_t first; /* the position of records[0] */
    struct gs_cached_record *records;
    uint32_t count, capacity;
    size_t bytes;
    struct gs_table aggregates;
    gs_origin *origins; /* indexed by origin number minus GS_COMMIT_CACHE_ORIGIN */
    uint32_t origin_count, origin_capacity;
};

/* Removes all records. Origin numbers stay valid. */
void gs_commit_cache_clear(struct gs_commit_cache *cache);
void gs_commit_cache_close(struct gs_commit_cache *cache);

/* Copies a commit. Returns GS_ECORRUPT if it does not continue the cached positions or versions, or GS_ENOMEM. An error
 * clears the cache. */
int gs_commit_cache_add(struct gs_commit_cache *cache, const struct gs_fed_commit *commit);

/* The results of these two are borrowed until the cache changes. NULL: not cached. */
const struct gs_cached_record *gs_commit_cache_record(const struct gs_commit_cache *cache, uint64_t position);
/* The aggregate's entries, which have consecutive, ascending versions. */
const struct gs_history_entry *gs_commit_cache_entries(const struct gs_commit_cache *cache, struct gs_slice type,
                                                       struct gs_slice id, uint32_t *ret_count);

#endif
