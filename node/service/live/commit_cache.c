#include "node/service/live/commit_cache.h"

#include "node/model/priors.h"
#include "node/store/index/projection.h"

#include <stdlib.h>
#include <string.h>

struct aggregate {
    struct gs_table_entry link; /* key: "type/id" */
    struct gs_history_entry *entries;
    uint32_t count, capacity;
    struct gs_prior prior; /* valid while the commit at `prior_position` is being added */
    uint64_t prior_position;
    uint8_t key[];
};

/* The projection's sink for one commit. */
struct addition {
    struct gs_commit_cache *cache;
    uint64_t position;
    struct gs_slice record;    /* the record that is being projected */
    struct aggregate **loaded; /* by the numbers that the projection was given */
    uint32_t loaded_count, loaded_capacity;
};

static void trim_aggregate(struct gs_commit_cache *cache, struct aggregate *aggregate) {
    uint32_t old = 0;
    while (old < aggregate->count && (cache->count == 0 || aggregate->entries[old].position < cache->first)) {
        old++;
    }
    aggregate->count -= old;
    if (aggregate->count == 0) {
        gs_table_remove(&cache->aggregates, &aggregate->link);
        free(aggregate->entries);
        free(aggregate);
        return;
    }
    const size_t size = aggregate->count * sizeof *aggregate->entries;
    memmove(aggregate->entries, aggregate->entries + old, size);
    if (aggregate->count < aggregate->capacity / 4) {
        struct gs_history_entry *smaller = realloc(aggregate->entries, size);
        aggregate->entries = smaller;
        aggregate->capacity = aggregate->count;
    }
}

static void evict_down_to(struct gs_commit_cache *cache, uint32_t records, size_t bytes) {
    uint32_t old = 0;
    for (; old < cache->count && (cache->count - old > records || cache->bytes > bytes); old++) {
        cache->bytes -= cache->records[old].record_length + cache->records[old].list_length;
        free(cache->records[old].bytes);
    }
    cache->first += old;
    cache->count -= old;
    if (cache->count > 0) {
        memmove(cache->records, cache->records + old, cache->count * sizeof *cache->records);
    }
    for (size_t bucket = 0; bucket < cache->aggregates.bucket_count; bucket++) {
        for (struct gs_table_entry *link = gs_table_bucket(&cache->aggregates, bucket), *next; link != NULL;
             link = next) {
            next = link->next;
            trim_aggregate(cache, (struct aggregate *)link);
        }
    }
}

void gs_commit_cache_clear(struct gs_commit_cache *cache) {
    evict_down_to(cache, 0, 0);
    gs_table_close(&cache->aggregates);
}

void gs_commit_cache_close(struct gs_commit_cache *cache) {
    gs_commit_cache_clear(cache);
    free(cache->records);
    free(cache->origins);
    *cache = (struct gs_commit_cache){0};
}

static struct aggregate *find(const struct gs_commit_cache *cache, struct gs_slice type, struct gs_slice id) {
    uint8_t key[(2 * GS_ID_BYTES_MAX) + 1];
    if (type.length == 0 || id.length == 0 || type.length + id.length >= sizeof key) {
        return NULL;
    }
    memcpy(key, type.bytes, type.length);
    key[type.length] = '/';
    memcpy(key + type.length + 1, id.bytes, id.length);
    return (struct aggregate *)gs_table_find(&cache->aggregates, gs_slice_make(key, type.length + 1 + id.length));
}

static struct aggregate *insert(struct gs_commit_cache *cache, struct gs_slice key) {
    struct aggregate *aggregate = calloc(1, sizeof *aggregate + key.length);
    aggregate->link.key = gs_slice_make(memcpy(aggregate->key, key.bytes, key.length), key.length);
    gs_table_insert(&cache->aggregates, &aggregate->link);
    return aggregate;
}

static void attach_priors(struct gs_commit_cache *cache, const struct gs_fed_commit *commit) {
    struct gs_prior prior;
    for (struct gs_slice rest = commit->priors; gs_priors_next(&rest, &prior);) {
        struct aggregate *aggregate = (struct aggregate *)gs_table_find(&cache->aggregates, prior.key);
        aggregate = aggregate != NULL ? aggregate : insert(cache, prior.key);
        if (aggregate->prior_position != commit->position) {
            aggregate->prior_position = commit->position;
            aggregate->prior = prior;
        }
    }
}

static int number_origin(void *context, const gs_origin *origin, uint32_t *ret_number) {
    struct gs_commit_cache *cache = ((struct addition *)context)->cache;
    uint32_t at = 0;
    while (at < cache->origin_count && !gs_origin_equal(&cache->origins[at], origin)) {
        at++;
    }
    if (at == cache->origin_count) {
        gs_array_grow(NULL, (void *)&cache->origins, at, &cache->origin_capacity, 8, sizeof *origin);
        cache->origins[cache->origin_count++] = *origin;
    }
    *ret_number = GS_COMMIT_CACHE_ORIGIN + at;
    return 0;
}

static int load(void *context, struct gs_slice type, struct gs_slice id, uint64_t *ret_number, uint64_t *ret_version,
                struct gs_version_vector *ret_vector) {
    struct addition *addition = context;
    struct aggregate *aggregate = find(addition->cache, type, id);
    if (aggregate == NULL || aggregate->prior_position != addition->position ||
        (aggregate->count > 0 && aggregate->entries[aggregate->count - 1].version != aggregate->prior.version)) {
        return GS_ECORRUPT;
    }
    struct gs_prior_head head;
    gs_array_grow(NULL, (void *)&addition->loaded, addition->loaded_count, &addition->loaded_capacity, 16,
                  sizeof(struct aggregate *));
    while (gs_prior_next_head(&aggregate->prior.heads, &head)) {
        uint32_t origin = 0;
        number_origin(addition, &head.origin, &origin);
        gs_version_vector_set(ret_vector, origin, head.seq);
    }
    *ret_version = aggregate->prior.version;
    *ret_number = addition->loaded_count;
    addition->loaded[addition->loaded_count++] = aggregate;
    return 0;
}

static int add_entry(void *context, uint64_t number, const struct gs_history_entry *entry) {
    struct aggregate *aggregate = ((struct addition *)context)->loaded[number];
    gs_array_grow(NULL, (void *)&aggregate->entries, aggregate->count, &aggregate->capacity, 2, sizeof *entry);
    aggregate->entries[aggregate->count++] = *entry;
    return 0;
}

static int add_record(void *context, uint64_t position, struct gs_slice list) {
    const struct addition *addition = context;
    struct gs_commit_cache *cache = addition->cache;
    const struct gs_slice record = addition->record;
    gs_array_grow(NULL, (void *)&cache->records, cache->count, &cache->capacity, 64, sizeof *cache->records);
    uint8_t *bytes = malloc(record.length + list.length);
    memcpy(bytes, record.bytes, record.length);
    if (list.length > 0) {
        memcpy(bytes + record.length, list.bytes, list.length);
    }
    cache->first = position - cache->count;
    cache->records[cache->count++] =
        (struct gs_cached_record){.bytes = bytes, .record_length = record.length, .list_length = list.length};
    cache->bytes += record.length + list.length;
    return 0;
}

static int project(struct gs_commit_cache *cache, const struct gs_fed_commit *commit) {
    struct addition addition = {.cache = cache, .position = commit->position};
    struct gs_projection projection = {
        .sink = {
            .context = &addition, .load = load, .origin = number_origin, .event = add_entry, .versions = add_record}};
    struct gs_reader reader;
    int error = 0;
    memcpy(projection.aggregates.secret, cache->aggregates.secret, sizeof cache->aggregates.secret);
    gs_reader_init(&reader, commit->records.bytes, commit->records.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t i = 0; error == 0 && i < commit->count; i++) {
        struct gs_record record = {0};
        const uint8_t *begin = reader.at;
        error = gs_record_read(&reader, &record);
        addition.record = gs_slice_make(begin, (size_t)(reader.at - begin));
        error = error == 0 ? gs_projection_record(&projection, commit->position + i, addition.record) : error;
    }
    gs_projection_reset(&projection);
    free((void *)addition.loaded);
    return error;
}

static bool is_full(const struct gs_commit_cache *cache, uint32_t windows) {
    return cache->count >= windows * GS_COMMIT_CACHE_RECORDS || cache->bytes >= (size_t)windows * GS_COMMIT_CACHE_BYTES;
}

/* An eviction visits every aggregate, so it waits until it can remove half of the records. */
static void make_room(struct gs_commit_cache *cache, uint64_t needed) {
    const uint32_t windows = gs_commit_feed_backlog_windows();
    if (is_full(cache, windows)) {
        evict_down_to(cache, windows * GS_COMMIT_CACHE_RECORDS / 2, (size_t)windows * GS_COMMIT_CACHE_BYTES / 2);
    } else if (is_full(cache, 1) && needed >= cache->first + ((cache->count + 1) / 2)) {
        evict_down_to(cache, cache->count / 2, SIZE_MAX);
    }
}

int gs_commit_cache_add(struct gs_commit_cache *cache, const struct gs_fed_commit *commit, uint64_t needed) {
    int error = cache->count > 0 && commit->position != cache->first + cache->count ? GS_ECORRUPT : 0;
    make_room(cache, needed);
    if (error == 0) {
        attach_priors(cache, commit);
    }
    error = error == 0 ? project(cache, commit) : error;
    if (error != 0) {
        gs_commit_cache_clear(cache);
    }
    return error;
}

const struct gs_cached_record *gs_commit_cache_record(const struct gs_commit_cache *cache, uint64_t position) {
    const bool is_cached = position >= cache->first && position - cache->first < cache->count;
    return is_cached ? &cache->records[position - cache->first] : NULL;
}

const struct gs_history_entry *gs_commit_cache_entries(const struct gs_commit_cache *cache, struct gs_slice type,
                                                       struct gs_slice id, uint32_t *ret_count) {
    const struct aggregate *aggregate = find(cache, type, id);
    if (aggregate == NULL || aggregate->count == 0) {
        return NULL;
    }
    *ret_count = aggregate->count;
    return aggregate->entries;
}
