#include "node/service/live/recent.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS_FIRST = 256, NAME_MAX_BYTES = 512 };

static void free_items(struct gs_recent *recent) {
    for (uint32_t i = 0; i < recent->bucket_count; i++) {
        for (struct gs_recent_item *item = recent->buckets[i], *next; item != NULL; item = next) {
            next = item->next;
            free(item);
        }
    }
}

void gs_recent_close(struct gs_recent *recent) {
    free_items(recent);
    free(recent->buckets);
    free(recent->order);
    recent->buckets = NULL;
    recent->order = NULL;
    recent->bucket_count = recent->count = recent->order_count = recent->order_capacity = 0;
}

void gs_recent_begin(struct gs_recent *recent, uint64_t position) {
    gs_recent_close(recent);
    recent->floor = recent->tick = ((position + 1) << GS_TICK_BITS) - 1;
}

uint64_t gs_recent_hash(const struct gs_recent *recent, struct gs_slice type, struct gs_slice id) {
    uint8_t name[NAME_MAX_BYTES];
    uint64_t hash = 0;
    size_t length = type.length;
    memcpy(name, type.bytes, type.length);
    if (id.bytes != NULL) {
        name[length++] = '/';
        memcpy(name + length, id.bytes, id.length);
        length += id.length;
    }
    crypto_shorthash((uint8_t *)&hash, name, length, recent->secret);
    return hash;
}

struct gs_recent_item *gs_recent_find(const struct gs_recent *recent, uint64_t hash, struct gs_slice type,
                                      struct gs_slice id) {
    struct gs_recent_item *item = recent->bucket_count == 0 ? NULL : recent->buckets[hash & (recent->bucket_count - 1)];
    while (item != NULL && (item->hash != hash || gs_slice_compare(gs_recent_type(item), type) != 0 ||
                            gs_slice_compare(gs_recent_id(item), id) != 0)) {
        item = item->next;
    }
    return item;
}

static void put(struct gs_recent *recent, struct gs_recent_item *item) {
    struct gs_recent_item **bucket = &recent->buckets[item->hash & (recent->bucket_count - 1)];
    item->next = *bucket;
    *bucket = item;
}

static void widen(struct gs_recent *recent, uint32_t items) {
    uint32_t wanted = recent->bucket_count == 0 ? BUCKETS_FIRST : recent->bucket_count;
    while (wanted < items) {
        wanted *= 2;
    }
    if (wanted == recent->bucket_count) {
        return;
    }
    struct gs_recent_item **buckets = calloc(wanted, sizeof(struct gs_recent_item *));
    struct gs_recent old = *recent;
    recent->buckets = buckets;
    recent->bucket_count = wanted;
    for (uint32_t i = 0; i < old.bucket_count; i++) {
        for (struct gs_recent_item *item = old.buckets[i], *next; item != NULL; item = next) {
            next = item->next;
            put(recent, item);
        }
    }
    free(old.buckets);
}

static void tidy_order(struct gs_recent *recent) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < recent->order_count; i++) {
        if (recent->order[i].item->changed == recent->order[i].tick) {
            recent->order[kept++] = recent->order[i];
        }
    }
    recent->order_count = kept;
}

static void take_out(struct gs_recent *recent, struct gs_recent_item *item) {
    struct gs_recent_item **link = &recent->buckets[item->hash & (recent->bucket_count - 1)];
    while (*link != item) {
        link = &(*link)->next;
    }
    *link = item->next;
    recent->count--;
    free(item);
}

static void evict_oldest(struct gs_recent *recent) {
    tidy_order(recent);
    uint32_t gone = recent->order_count / 4;
    for (uint32_t i = 0; i < gone; i++) {
        recent->floor = recent->order[i].tick;
        take_out(recent, recent->order[i].item);
    }
    memmove(recent->order, recent->order + gone, (recent->order_count - gone) * sizeof *recent->order);
    recent->order_count -= gone;
}

/* Reserves one entry in `order`. Outdated entries are removed before the array grows. */
static void reserve_order(struct gs_recent *recent) {
    if (recent->order_count < recent->order_capacity) {
        return;
    }
    tidy_order(recent);
    if (recent->order_count * 2 > recent->order_capacity || recent->order_capacity == 0) {
        gs_array_grow(NULL, &recent->order, recent->order_capacity, &recent->order_capacity, BUCKETS_FIRST,
                      sizeof *recent->order);
    }
}

static struct gs_recent_item *add(struct gs_recent *recent, uint64_t hash, struct gs_slice type, struct gs_slice id) {
    size_t length = type.length + 1 + id.length;
    struct gs_recent_item *item = malloc(sizeof *item + length);
    widen(recent, recent->count + 1);
    *item = (struct gs_recent_item){.hash = hash,
                                    .type_hash = gs_recent_hash(recent, type, (struct gs_slice){0}),
                                    .type_length = (uint32_t)type.length,
                                    .key_length = (uint32_t)length};
    memcpy(item->key, type.bytes, type.length);
    item->key[type.length] = '/';
    memcpy(item->key + type.length + 1, id.bytes, id.length);
    put(recent, item);
    recent->count++;
    return item;
}

void gs_recent_note(struct gs_recent *recent, uint64_t hash, struct gs_slice type, struct gs_slice id,
                    uint64_t position, uint64_t version) {
    struct gs_recent_item *item = gs_recent_find(recent, hash, type, id);
    if (item == NULL && recent->count >= GS_RECENT_MAX) {
        evict_oldest(recent);
    }
    reserve_order(recent);
    item = item != NULL ? item : add(recent, hash, type, id);
    uint64_t first = position << GS_TICK_BITS;
    uint64_t tick = recent->tick < first ? first + 1 : recent->tick + 1;
    item->version = version;
    item->changed = recent->tick = tick;
    recent->order[recent->order_count++] = (struct gs_recent_order){.tick = tick, .item = item};
}

uint32_t gs_recent_after(const struct gs_recent *recent, uint64_t tick) {
    uint32_t low = 0;
    uint32_t high = recent->order_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (recent->order[middle].tick <= tick) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}
