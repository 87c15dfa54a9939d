#include "node/service/live/cached_reader.h"

#include "node/service/live/commit_cache.h"

#include <sodium.h>
#include <stdlib.h>

struct reader {
    struct gs_history_reader history;
    struct gs_history_pool *pool;
    struct gs_commit_feed *feed;
    struct gs_commit_cache cache;
    uint64_t next; /* gs_cached_reader_seek */
    bool retains;  /* gs_cached_reader_retain */

    /* As of the last read transaction of the store. */
    struct gs_base base;
    uint64_t store_last, store_indexed;
    bool is_joined; /* the index reached the cache */

    /* The current transaction. */
    struct gs_history_reader *store; /* NULL until it is needed */
    int store_error;
    bool uses_cache;
    uint64_t last, indexed;
};

static struct reader *reader_of(struct gs_history_reader *history) {
    return (struct reader *)history;
}

static uint64_t last_cached(const struct reader *reader) {
    return reader->cache.count > 0 ? reader->cache.first + reader->cache.count - 1 : 0;
}

/* The end of a generation interrupts the feed. */
static void take_commits(struct reader *reader) {
    bool interrupted = false;
    reader->history.generation = gs_history_generation(reader->pool);
    struct gs_fed_commit *commits = gs_commit_feed_take(reader->feed, &interrupted);
    if (interrupted) {
        gs_commit_cache_clear(&reader->cache);
        reader->is_joined = false;
    }
    const uint64_t unindexed = gs_history_indexed(reader->pool) + 1;
    const uint64_t needed = reader->retains ? 0 : reader->next < unindexed ? reader->next : unindexed;
    for (const struct gs_fed_commit *commit = commits; commit != NULL; commit = commit->next) {
        reader->is_joined = gs_commit_cache_add(&reader->cache, commit, needed) == 0 && reader->is_joined;
    }
    gs_fed_commits_free(commits);
}

static int open_store(struct reader *reader) {
    int error = gs_history_follow(reader->pool, &reader->store);
    struct gs_history_reader *store = reader->store;
    error = error == 0 ? store->methods->extent(store, &reader->store_last, &reader->store_indexed) : error;
    error = error == 0 ? store->methods->base(store, &reader->base) : error;
    reader->is_joined = error == 0 && reader->cache.count > 0 && reader->store_indexed + 1 >= reader->cache.first &&
                        reader->store_last >= last_cached(reader) && reader->base.position < reader->cache.first &&
                        store->generation == reader->history.generation;
    return error;
}

/* Grows whenever retention removes events. */
static uint64_t sum_floors(const struct gs_base *base) {
    uint64_t sum = base->position;
    for (uint32_t i = 0; i < base->floor_count; i++) {
        sum += base->floors[i].position;
    }
    return sum;
}

static int need_store(struct reader *reader) {
    if (reader->store == NULL && reader->store_error == 0) {
        const uint64_t floors = sum_floors(&reader->base);
        reader->is_joined = open_store(reader) == 0 && reader->is_joined && sum_floors(&reader->base) == floors;
        reader->store_error = reader->is_joined ? 0 : GS_EIO;
    }
    return reader->store_error;
}

static void end(struct gs_history_reader *history) {
    struct reader *reader = reader_of(history);
    if (reader->store != NULL) {
        reader->store->index_is_damaged |= history->index_is_damaged;
        gs_history_return(reader->pool, reader->store);
    }
    reader->store = NULL;
    reader->store_error = 0;
    history->index_is_damaged = false;
}

/* The store can have a commit that the loop has not yet passed to the feed. */
static int begin(struct gs_history_reader *history) {
    struct reader *reader = reader_of(history);
    take_commits(reader);
    const uint64_t cached = last_cached(reader);
    const bool suffices = reader->is_joined && cached >= reader->store_last && reader->next >= reader->cache.first;
    int error = suffices ? 0 : open_store(reader);
    if (error != 0) {
        end(history);
        return error;
    }
    history->generation = suffices ? history->generation : reader->store->generation;
    reader->uses_cache = reader->is_joined && cached >= reader->store_indexed;
    reader->last = suffices ? cached : reader->store_last;
    reader->indexed = reader->uses_cache ? cached : reader->store_indexed;
    if (reader->base.position >= reader->cache.first) {
        gs_commit_cache_clear(&reader->cache); /* it could not be joined until those records are evicted */
    }
    return 0;
}

static int extent(struct gs_history_reader *history, uint64_t *ret_last, uint64_t *ret_indexed) {
    *ret_last = reader_of(history)->last;
    *ret_indexed = reader_of(history)->indexed;
    return 0;
}

static int log_base(struct gs_history_reader *history, struct gs_base *ret_base) {
    gs_base_copy(ret_base, &reader_of(history)->base);
    return 0;
}

static const struct gs_cached_record *cached_record(const struct reader *reader, uint64_t position) {
    return reader->uses_cache ? gs_commit_cache_record(&reader->cache, position) : NULL;
}

static int record(struct gs_history_reader *history, uint64_t position, struct gs_buffer *ret_record) {
    struct reader *reader = reader_of(history);
    const struct gs_cached_record *cached = cached_record(reader, position);
    if (cached != NULL) {
        gs_buffer_append(ret_record, cached->bytes, cached->record_length);
        return 0;
    }
    int error = need_store(reader);
    return error != 0 ? error : reader->store->methods->record(reader->store, position, ret_record);
}

static int versions(struct gs_history_reader *history, uint64_t position, struct gs_buffer *ret_list) {
    struct reader *reader = reader_of(history);
    const struct gs_cached_record *cached = cached_record(reader, position);
    if (cached != NULL) {
        gs_buffer_append(ret_list, cached->bytes + cached->record_length, cached->list_length);
        return 0;
    }
    int error = need_store(reader);
    return error != 0 ? error : reader->store->methods->versions(reader->store, position, ret_list);
}

static int origin(struct gs_history_reader *history, uint32_t number, gs_origin *ret_origin) {
    struct reader *reader = reader_of(history);
    if (number >= GS_COMMIT_CACHE_ORIGIN && number - GS_COMMIT_CACHE_ORIGIN < reader->cache.origin_count) {
        *ret_origin = reader->cache.origins[number - GS_COMMIT_CACHE_ORIGIN];
        return 0;
    }
    int error = need_store(reader);
    return error != 0 ? error : reader->store->methods->origin(reader->store, number, ret_origin);
}

static const struct gs_history_entry *cached_entries(const struct reader *reader, struct gs_slice type,
                                                     struct gs_slice id, uint32_t *ret_count) {
    return reader->uses_cache ? gs_commit_cache_entries(&reader->cache, type, id, ret_count) : NULL;
}

static int version(struct gs_history_reader *history, struct gs_slice type, struct gs_slice id, uint64_t *ret_version) {
    struct reader *reader = reader_of(history);
    uint32_t count = 0;
    const struct gs_history_entry *cached = cached_entries(reader, type, id, &count);
    if (cached != NULL) {
        *ret_version = cached[count - 1].version;
        return 0;
    }
    int error = need_store(reader);
    return error != 0 ? error : reader->store->methods->version(reader->store, type, id, ret_version);
}

static uint32_t copy_entries(const struct gs_history_entry *cached, uint32_t cached_count,
                             const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max) {
    const uint64_t oldest = cached[0].version;
    const uint64_t newest = cached[cached_count - 1].version;
    const uint64_t first = range->first > oldest ? range->first : oldest;
    const uint64_t last = range->last < newest ? range->last : newest;
    uint32_t count = 0;
    for (; count < max && first + count <= last; count++) {
        ret_entries[count] = cached[(range->descending ? last - count : first + count) - oldest];
    }
    return count;
}

/* The store supplies the versions before the first cached one. */
static int entries(struct gs_history_reader *history, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count) {
    struct reader *reader = reader_of(history);
    uint32_t cached_count = 0;
    const struct gs_history_entry *cached = cached_entries(reader, type, id, &cached_count);
    struct gs_history_range older = *range;
    older.last = cached != NULL && cached[0].version <= older.last ? cached[0].version - 1 : older.last;
    uint32_t count =
        cached != NULL && range->descending ? copy_entries(cached, cached_count, range, ret_entries, max) : 0;
    if (older.first <= older.last && count < max) {
        uint32_t stored = 0;
        int error = need_store(reader);
        struct gs_history_reader *store = reader->store;
        error = error != 0
                    ? error
                    : store->methods->entries(store, type, id, &older, ret_entries + count, max - count, &stored);
        if (error != 0) {
            return error;
        }
        count += stored;
    }
    if (cached != NULL && !range->descending) {
        count += copy_entries(cached, cached_count, range, ret_entries + count, max - count);
    }
    *ret_count = count;
    return 0;
}

static int origin_record(struct gs_history_reader *history, const gs_origin *wanted, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position) {
    struct reader *reader = reader_of(history);
    int error = need_store(reader);
    return error != 0 ? error
                      : reader->store->methods->origin_record(reader->store, wanted, seq, ret_record, ret_position);
}

static int state(struct gs_history_reader *history, struct gs_slice type, struct gs_slice id, uint64_t version_max,
                 struct gs_kept_state *ret_state) {
    struct reader *reader = reader_of(history);
    int error = need_store(reader);
    return error != 0 ? error : reader->store->methods->state(reader->store, type, id, version_max, ret_state);
}

static void close_reader(struct gs_history_reader *history) {
    struct reader *reader = reader_of(history);
    end(history);
    gs_commit_feed_stop(reader->feed);
    gs_commit_cache_close(&reader->cache);
    gs_base_close(&reader->base);
    free(reader);
}

static const struct gs_history_methods methods = {
    .begin = begin,
    .end = end,
    .extent = extent,
    .base = log_base,
    .record = record,
    .versions = versions,
    .origin = origin,
    .version = version,
    .entries = entries,
    .origin_record = origin_record,
    .state = state,
    .close = close_reader,
};

struct gs_history_reader *gs_cached_reader_new(struct gs_history_pool *pool, struct gs_commit_feed *feed) {
    struct reader *reader = calloc(1, sizeof *reader);
    reader->history = (struct gs_history_reader){.methods = &methods, .erased = gs_history_pool_erased(pool)};
    reader->pool = pool;
    reader->feed = feed;
    randombytes_buf(reader->cache.aggregates.secret, sizeof reader->cache.aggregates.secret);
    return &reader->history;
}

void gs_cached_reader_seek(struct gs_history_reader *history, uint64_t position) {
    reader_of(history)->next = position;
}

void gs_cached_reader_retain(struct gs_history_reader *history, bool retains) {
    reader_of(history)->retains = retains;
}

bool gs_cached_reader_version_before(struct gs_history_reader *history, struct gs_slice type, struct gs_slice id,
                                     uint64_t position, uint64_t *ret_version) {
    const struct reader *reader = reader_of(history);
    uint32_t high = 0;
    const struct gs_history_entry *cached = cached_entries(reader, type, id, &high);
    if (cached == NULL || position < reader->cache.first) {
        return false;
    }
    for (uint32_t low = 0; low < high;) {
        const uint32_t middle = low + ((high - low) / 2);
        low = cached[middle].position < position ? middle + 1 : low;
        high = cached[middle].position < position ? high : middle;
    }
    *ret_version = cached[0].version - 1 + high;
    return true;
}

void gs_cached_reader_refresh(struct gs_history_reader *history) {
    reader_of(history)->is_joined = false;
}

void gs_cached_reader_suspend(struct gs_history_reader *history) {
    gs_commit_feed_stop(reader_of(history)->feed);
    gs_commit_cache_clear(&reader_of(history)->cache);
}
