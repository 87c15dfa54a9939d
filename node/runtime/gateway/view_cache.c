#include "node/runtime/gateway/view_cache.h"

#include "node/base/evict.h"
#include "node/base/table.h"

#include <globalstate/codec.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum { SHARDS = 16 };

struct cached {
    struct gs_table_entry entry; /* key: the view's */
    struct gs_evict_entry recent;
    struct gs_view *view;
};

struct shard {
    pthread_mutex_t lock;
    struct gs_table table;
    struct gs_evict recent;
    size_t bytes;
    uint64_t hits, misses, evictions;
};

struct gs_view_cache {
    atomic_size_t shard_bytes_max;
    struct shard shards[SHARDS];
};

/* All that an entry takes, but for what malloc adds. */
static size_t cached_bytes(const struct gs_view *view) {
    return sizeof(struct cached) + gs_view_size(view) + view->tag.length;
}

static struct shard *shard_of(struct gs_view_cache *cache, struct gs_slice key) {
    uint32_t hash = 2166136261U; /* FNV-1a: only spreads keys over locks; the tables have a keyed hash */
    for (size_t i = 0; i < key.length; i++) {
        hash = (hash ^ key.bytes[i]) * 16777619U;
    }
    return &cache->shards[hash % SHARDS];
}

struct gs_view_cache *gs_view_cache_new(size_t bytes_max, const uint8_t secret[16]) {
    struct gs_view_cache *cache = calloc(1, sizeof *cache);
    cache->shard_bytes_max = bytes_max / SHARDS;
    for (int i = 0; i < SHARDS; i++) {
        pthread_mutex_init(&cache->shards[i].lock, NULL);
        memcpy(cache->shards[i].table.secret, secret, 16);
    }
    return cache;
}

/* Takes an entry out and frees it; `back`: it may come back. */
static void drop(struct shard *shard, struct cached *cached, bool back) {
    gs_evict_remove(&shard->recent, &cached->recent, back ? cached->entry.hash : 0);
    gs_table_remove(&shard->table, &cached->entry);
    shard->bytes -= cached_bytes(cached->view);
    gs_view_release(cached->view);
    free(cached);
}

static void evict(struct shard *shard, size_t bytes_max) {
    while (shard->bytes > bytes_max) {
        struct gs_evict_entry *next = gs_evict_next(&shard->recent, bytes_max);
        drop(shard, (struct cached *)((char *)next - offsetof(struct cached, recent)), true);
        shard->evictions++;
    }
}

struct gs_view *gs_view_cache_get(struct gs_view_cache *cache, struct gs_slice key) {
    struct shard *shard = shard_of(cache, key);
    struct gs_view *view = NULL;
    pthread_mutex_lock(&shard->lock);
    struct cached *cached = (struct cached *)gs_table_find(&shard->table, key);
    if (cached != NULL) {
        gs_evict_use(&cached->recent);
        view = gs_view_retain(cached->view);
        shard->hits++;
    } else {
        shard->misses++;
    }
    pthread_mutex_unlock(&shard->lock);
    return view;
}

/* The entry keeps its place; its key is the view's. */
static void replace(struct shard *shard, struct cached *cached, struct gs_view *view) {
    gs_view_retain(view);
    shard->bytes += cached_bytes(view) - cached_bytes(cached->view);
    gs_evict_resize(&shard->recent, &cached->recent, cached_bytes(view));
    cached->entry.key = view->key;
    gs_view_release(cached->view);
    cached->view = view;
}

void gs_view_cache_put(struct gs_view_cache *cache, struct gs_view *view) {
    struct shard *shard = shard_of(cache, view->key);
    bool fits = cached_bytes(view) <= cache->shard_bytes_max; /* else all others would leave before it does */
    pthread_mutex_lock(&shard->lock);
    struct cached *old = (struct cached *)gs_table_find(&shard->table, view->key);
    if (old != NULL && fits) { /* what is read is read again, also after a change */
        replace(shard, old, view);
    } else if (old != NULL) {
        drop(shard, old, false);
    } else if (fits) {
        struct cached *fresh = calloc(1, sizeof *fresh);
        fresh->view = view;
        fresh->entry.key = view->key;
        gs_table_insert(&shard->table, &fresh->entry);
        gs_view_retain(view);
        shard->bytes += cached_bytes(view);
        gs_evict_add(&shard->recent, &fresh->recent, fresh->entry.hash, cached_bytes(view));
    }
    evict(shard, cache->shard_bytes_max);
    pthread_mutex_unlock(&shard->lock);
}

void gs_view_cache_forget(struct gs_view_cache *cache, struct gs_slice key) {
    struct shard *shard = shard_of(cache, key);
    pthread_mutex_lock(&shard->lock);
    struct cached *cached = (struct cached *)gs_table_find(&shard->table, key);
    if (cached != NULL) {
        drop(shard, cached, true); /* it was read, and will be again when it has changed */
    }
    pthread_mutex_unlock(&shard->lock);
}

void gs_view_cache_clear(struct gs_view_cache *cache) {
    for (int i = 0; i < SHARDS; i++) {
        pthread_mutex_lock(&cache->shards[i].lock);
        evict(&cache->shards[i], 0);
        pthread_mutex_unlock(&cache->shards[i].lock);
    }
}

void gs_view_cache_set_room(struct gs_view_cache *cache, size_t bytes_max) {
    atomic_store(&cache->shard_bytes_max, bytes_max / SHARDS);
    for (int i = 0; i < SHARDS; i++) {
        pthread_mutex_lock(&cache->shards[i].lock);
        evict(&cache->shards[i], bytes_max / SHARDS);
        pthread_mutex_unlock(&cache->shards[i].lock);
    }
}

void gs_view_cache_free(struct gs_view_cache *cache) {
    if (cache == NULL) {
        return;
    }
    gs_view_cache_clear(cache);
    for (int i = 0; i < SHARDS; i++) {
        gs_table_close(&cache->shards[i].table);
        gs_evict_close(&cache->shards[i].recent);
        pthread_mutex_destroy(&cache->shards[i].lock);
    }
    free(cache);
}

/* Of one queue, the newest first. */
static uint32_t write_queue(const struct gs_evict_queue *queue, uint32_t max, struct gs_buffer *out) {
    uint32_t count = 0;
    for (struct gs_evict_entry *it = queue->newest; it != NULL && count < max; it = it->older) {
        const struct cached *cached = (const struct cached *)((const char *)it - offsetof(struct cached, recent));
        gs_write_str(out, cached->entry.key.bytes, cached->entry.key.length);
        count++;
    }
    return count;
}

void gs_view_cache_write_names(struct gs_view_cache *cache, uint32_t max, struct gs_buffer *out) {
    struct gs_buffer names = {0};
    uint32_t count = 0;
    for (int i = 0; i < SHARDS; i++) {
        struct shard *shard = &cache->shards[i];
        pthread_mutex_lock(&shard->lock);
        uint32_t written = write_queue(&shard->recent.main, max / SHARDS, &names);
        count += written + write_queue(&shard->recent.small, max / SHARDS - written, &names);
        pthread_mutex_unlock(&shard->lock);
    }
    gs_write_array(out, count);
    gs_buffer_append(out, names.bytes, names.length);
    gs_buffer_close(&names);
}

void gs_view_cache_get_stats(struct gs_view_cache *cache, struct gs_view_cache_stats *ret_stats) {
    struct gs_view_cache_stats stats = {0};
    for (int i = 0; i < SHARDS; i++) {
        pthread_mutex_lock(&cache->shards[i].lock);
        stats.hits += cache->shards[i].hits;
        stats.misses += cache->shards[i].misses;
        stats.bytes += cache->shards[i].bytes;
        stats.evictions += cache->shards[i].evictions;
        pthread_mutex_unlock(&cache->shards[i].lock);
    }
    *ret_stats = stats;
}
