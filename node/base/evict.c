#include "node/base/evict.h"

#include <stdlib.h>

enum { NONE, SMALL, MAIN };
enum { SMALL_SHARE = 10, USES_TO_STAY = 2, LEFT_FIRST = 1024 };

static struct gs_evict_queue *queue_of(struct gs_evict *recent, const struct gs_evict_entry *entry) {
    return entry->queue == SMALL ? &recent->small : &recent->main;
}

static void link_newest(struct gs_evict_queue *queue, struct gs_evict_entry *entry) {
    entry->older = queue->newest;
    entry->newer = NULL;
    *(queue->newest != NULL ? &queue->newest->newer : &queue->oldest) = entry;
    queue->newest = entry;
    queue->bytes += entry->bytes;
    queue->count++;
}

static void unlink_entry(struct gs_evict_queue *queue, struct gs_evict_entry *entry) {
    *(entry->older != NULL ? &entry->older->newer : &queue->oldest) = entry->newer;
    *(entry->newer != NULL ? &entry->newer->older : &queue->newest) = entry->older;
    queue->bytes -= entry->bytes;
    queue->count--;
}

void gs_evict_close(struct gs_evict *recent) {
    free(recent->left);
    *recent = (struct gs_evict){0};
}

/* A ghost slot holds the upper half of a hash and the eviction's sequence number. */
static uint64_t *place_of(const struct gs_evict *recent, uint64_t hash) {
    return &recent->left[hash & (recent->left_size - 1)];
}

static bool came_back(const struct gs_evict *recent, uint64_t hash) {
    if (recent->left_size == 0) {
        return false;
    }
    uint64_t place = *place_of(recent, hash);
    return place != 0 && place >> 32 == hash >> 32 && recent->evictions - (uint32_t)place <= recent->main.count;
}

static void note_leaving(struct gs_evict *recent, uint64_t hash) {
    size_t wanted = recent->left_size == 0 ? LEFT_FIRST : recent->left_size;
    while (wanted < 2 * recent->main.count) {
        wanted *= 2;
    }
    if (wanted > recent->left_size) { /* This discards the ghost entries, but happens only when the cache doubles. */
        free(recent->left);
        recent->left = calloc(wanted, sizeof *recent->left);
        recent->left_size = wanted;
    }
    recent->evictions++;
    *place_of(recent, hash) = (hash >> 32) << 32 | recent->evictions;
}

void gs_evict_add(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash, size_t bytes) {
    entry->bytes = bytes < UINT32_MAX ? (uint32_t)bytes : UINT32_MAX;
    entry->uses = 0;
    entry->queue = came_back(recent, hash) ? MAIN : SMALL;
    link_newest(queue_of(recent, entry), entry);
}

void gs_evict_resize(struct gs_evict *recent, struct gs_evict_entry *entry, size_t bytes) {
    if (entry->queue == NONE) {
        return;
    }
    struct gs_evict_queue *queue = queue_of(recent, entry);
    queue->bytes -= entry->bytes;
    entry->bytes = bytes < UINT32_MAX ? (uint32_t)bytes : UINT32_MAX;
    queue->bytes += entry->bytes;
}

static void move_to_main(struct gs_evict *recent, struct gs_evict_entry *entry, uint8_t uses) {
    unlink_entry(queue_of(recent, entry), entry);
    entry->queue = MAIN;
    entry->uses = uses;
    link_newest(&recent->main, entry);
}

struct gs_evict_entry *gs_evict_next(struct gs_evict *recent, size_t capacity) {
    for (;;) {
        struct gs_evict_entry *entry = recent->small.oldest;
        if (entry != NULL && (recent->small.bytes > capacity / SMALL_SHARE || recent->main.oldest == NULL)) {
            if (entry->uses < USES_TO_STAY) {
                return entry;
            }
            move_to_main(recent, entry, 0);
            continue;
        }
        entry = recent->main.oldest;
        if (entry == NULL || entry->uses == 0) {
            return entry;
        }
        move_to_main(recent, entry, (uint8_t)(entry->uses - 1));
    }
}

void gs_evict_spare(struct gs_evict *recent, struct gs_evict_entry *entry) {
    struct gs_evict_queue *queue = queue_of(recent, entry);
    unlink_entry(queue, entry);
    link_newest(queue, entry);
}

void gs_evict_remove(struct gs_evict *recent, struct gs_evict_entry *entry, uint64_t hash) {
    if (entry->queue == NONE) {
        return;
    }
    unlink_entry(queue_of(recent, entry), entry);
    entry->queue = NONE;
    if (hash != 0) {
        note_leaving(recent, hash);
    }
}
