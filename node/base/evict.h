/* The cache eviction policy S3-FIFO (Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023).
 *
 * New entries enter a small queue with a tenth of the capacity. Only entries that are used again move to the main
 * queue, so a scan does not flush the cache. A ghost table holds the hashes of recently evicted keys, which reenter the
 * main queue directly. Using an entry writes one byte and moves nothing. The caller owns the entries and decides when
 * to evict. Zero-initialize the structs. */
#ifndef GS_NODE_BASE_EVICT_H
#define GS_NODE_BASE_EVICT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Each cached object embeds this struct. */
struct gs_evict_entry {
    struct gs_evict_entry *older, *newer;
    uint32_t bytes;
    uint8_t uses;  /* The number of uses since the entry was queued, at most 3. */
    uint8_t queue; /* The entry's queue, or 0 if it is in none. */
};

struct gs_evict_queue {
    struct gs_evict_entry *oldest, *newest;
    size_t bytes, count;
};

struct gs_evict {
    struct gs_evict_queue small, main;
    uint64_t *left; /* The hashes and eviction times of recently evicted keys (the ghost table); owned. */
    size_t left_size;
    uint32_t evictions;
};

void gs_evict_close(struct gs_evict *recent);
/* Adds an entry to the eviction queues. `hash` is a well-distributed hash of its key. */
void gs_evict_add(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash, size_t bytes);
static inline void gs_evict_use(struct gs_evict_entry *entry) {
    entry->uses = entry->uses < 3 ? (uint8_t)(entry->uses + 1) : entry->uses;
}
/* Updates an entry's size. Does nothing if the entry is in no queue. */
void gs_evict_resize(struct gs_evict *recent, struct gs_evict_entry *entry, size_t bytes);
/* Returns the next entry to evict from a cache of `capacity` bytes, or NULL if there is none. Recently used entries are
 * skipped and queued again. */
struct gs_evict_entry *gs_evict_next(struct gs_evict *recent, size_t capacity);
/* Moves an entry that cannot be evicted now to the back of its queue. */
void gs_evict_spare(struct gs_evict *recent, struct gs_evict_entry *entry);
/* Removes an entry from its eviction queue, if it is in one. A nonzero `hash` then records the key as recently evicted,
 * so that it is favored if it is added again. Pass 0 for a permanent removal. */
void gs_evict_remove(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash);

#endif
