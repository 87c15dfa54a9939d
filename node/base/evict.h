/* What stays in a cache that has no room for all: S3-FIFO (Yang et al., "FIFO queues are all you need for cache
 * eviction", SOSP 2023).
 *
 * What comes stands in a small queue, a tenth of the room. Only what is used again there moves to the main one; the
 * rest leaves soon, so that somebody who reads everything once pushes nothing out. What comes back not long after it
 * left goes to the main queue at once: its name's hash is remembered for that. Using an entry writes one byte and moves
 * nothing. The caller owns the entries, and decides when to take one out. Zero-initialise. */
#ifndef GS_NODE_BASE_EVICT_H
#define GS_NODE_BASE_EVICT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Embedded in what is kept. */
struct gs_evict_entry {
    struct gs_evict_entry *older, *newer;
    uint32_t bytes;
    uint8_t uses;  /* since it came to its place: up to 3 */
    uint8_t queue; /* 0: none */
};

struct gs_evict_queue {
    struct gs_evict_entry *oldest, *newest;
    size_t bytes, count;
};

struct gs_evict {
    struct gs_evict_queue small, main;
    uint64_t *left; /* owned: hashes of what has left, and when */
    size_t left_size;
    uint32_t leavings;
};

void gs_evict_close(struct gs_evict *recent);
/* `hash`: of its name, of good quality. Without memory for what has left nothing is remembered of that. */
void gs_evict_add(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash, size_t bytes);
static inline void gs_evict_use(struct gs_evict_entry *entry) {
    entry->uses = entry->uses < 3 ? (uint8_t)(entry->uses + 1) : entry->uses;
}
/* Its size has changed; nothing happens to one that is in no queue. */
void gs_evict_resize(struct gs_evict *recent, struct gs_evict_entry *entry, size_t bytes);
/* The one that is to leave next, if `room` is what all may take; NULL: there is none. Entries that were used find their
 * new places on the way. */
struct gs_evict_entry *gs_evict_next(struct gs_evict *recent, size_t room);
/* That one cannot leave now: it goes behind the others of its queue. */
void gs_evict_spare(struct gs_evict *recent, struct gs_evict_entry *entry);
/* Takes an entry out, if it is in; `hash` 0: it is gone for good, else it may come back. */
void gs_evict_remove(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash);

#endif
