#include "node/base/table.h"

#include <globalstate/error.h>

#include <sodium.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS_MIN = 64, AHEAD = 8 /* buckets whose entries memory fetches before they are looked at */ };

/* Small tables, such as those of schemas and actions, are searched many times for each write. Until a table first
 * grows, its buckets are followed by shortcuts, which an unkeyed hash selects. Each holds at most one entry, so keys
 * that collide there only fall back to the buckets. */
enum { SHORTCUTS = 32 };

static struct gs_table_entry **shortcut_of(const struct gs_table *table, struct gs_slice key) {
    if (table->bucket_capacity != BUCKETS_MIN || key.length == 0) {
        return NULL;
    }
    return &table->buckets[BUCKETS_MIN + (key.length + 3U * key.bytes[0] + 7U * key.bytes[key.length - 1]) % SHORTCUTS];
}

static uint64_t hash_key(const struct gs_table *table, struct gs_slice key) {
    _Static_assert(sizeof table->secret == crypto_shorthash_KEYBYTES, "the secret is SipHash's key");
    uint8_t out[crypto_shorthash_BYTES];
    uint64_t hash;
    crypto_shorthash(out, key.bytes, key.length, table->secret);
    memcpy(&hash, out, sizeof hash);
    return hash;
}

/* What belongs into a bucket that is not in use yet is in the one that it will be parted from. */
static size_t place_of(const struct gs_table *table, uint64_t hash) {
    size_t place = hash & (table->bucket_capacity - 1);
    return place < table->bucket_count ? place : place - table->bucket_capacity / 2;
}

static struct gs_table_entry **bucket_of(const struct gs_table *table, uint64_t hash) {
    return &table->buckets[place_of(table, hash)];
}

void gs_table_close(struct gs_table *table) {
    free(table->buckets);
    table->buckets = NULL;
    table->bucket_count = table->bucket_capacity = 0;
    table->count = 0;
}

struct gs_table_entry *gs_table_find(const struct gs_table *table, struct gs_slice key) {
    if (table->count == 0) {
        return NULL;
    }
    struct gs_table_entry **shortcut = shortcut_of(table, key);
    if (shortcut != NULL && *shortcut != NULL && gs_slice_compare((*shortcut)->key, key) == 0) {
        return *shortcut;
    }
    uint64_t hash = hash_key(table, key);
    struct gs_table_entry *entry = *bucket_of(table, hash);
    while (entry != NULL && (entry->hash != hash || gs_slice_compare(entry->key, key) != 0)) {
        entry = entry->next;
    }
    return entry;
}

uint64_t gs_table_prefetch(const struct gs_table *table, struct gs_slice key) {
    uint64_t hash = hash_key(table, key);
    __builtin_prefetch(bucket_of(table, hash));
    return hash;
}

struct gs_table_entry *gs_table_first_like(const struct gs_table *table, uint64_t hash) {
    return *bucket_of(table, hash);
}

static void grow(struct gs_table *table) {
    if (table->bucket_count == table->bucket_capacity) {
        size_t capacity = table->bucket_capacity == 0 ? BUCKETS_MIN : table->bucket_capacity * 2;
        table->buckets = realloc(table->buckets, (capacity + SHORTCUTS) * sizeof(struct gs_table_entry *));
        table->bucket_capacity = capacity;
    }
    if (table->bucket_count == 0) {
        memset(table->buckets, 0, (BUCKETS_MIN + SHORTCUTS) * sizeof(struct gs_table_entry *));
        table->bucket_count = BUCKETS_MIN;
        return;
    }
    size_t fresh = table->bucket_count++;
    struct gs_table_entry **link = &table->buckets[fresh - table->bucket_capacity / 2];
    __builtin_prefetch(link[AHEAD]); /* BUCKETS_MIN are there at least */
    table->buckets[fresh] = NULL;
    while (*link != NULL) {
        struct gs_table_entry *entry = *link;
        if ((entry->hash & (table->bucket_capacity - 1)) == fresh) {
            *link = entry->next;
            entry->next = table->buckets[fresh];
            table->buckets[fresh] = entry;
        } else {
            link = &entry->next;
        }
    }
}

static void link_entry(struct gs_table *table, struct gs_table_entry **bucket, struct gs_table_entry *entry) {
    struct gs_table_entry **shortcut = shortcut_of(table, entry->key);
    if (shortcut != NULL) {
        *shortcut = entry;
    }
    entry->next = *bucket;
    *bucket = entry;
    table->count++;
}

/* Its hash is known. */
static void insert_new(struct gs_table *table, struct gs_table_entry *entry, struct gs_table_entry **ret_there) {
    if (table->count >= table->bucket_count) {
        grow(table);
    }
    struct gs_table_entry **bucket = bucket_of(table, entry->hash);
    struct gs_table_entry *there = *bucket;
    while (there != NULL && (there->hash != entry->hash || gs_slice_compare(there->key, entry->key) != 0)) {
        there = there->next;
    }
    *ret_there = there;
    if (there == NULL) {
        link_entry(table, bucket, entry);
    }
}

void gs_table_insert_new(struct gs_table *table, struct gs_table_entry *entry, struct gs_table_entry **ret_there) {
    entry->hash = hash_key(table, entry->key);
    insert_new(table, entry, ret_there);
}

int gs_table_insert_all(struct gs_table *table, struct gs_table_entry *const *entries, size_t count) {
    bool is_empty = table->bucket_count == 0;
    struct gs_table_entry *there = NULL;
    for (size_t i = 0; i < count; i++) {
        entries[i]->hash = hash_key(table, entries[i]->key);
        if (!is_empty) {
            __builtin_prefetch(bucket_of(table, entries[i]->hash));
        }
    }
    for (size_t i = 0; !is_empty && i < count; i++) {
        __builtin_prefetch(*bucket_of(table, entries[i]->hash));
    }
    for (size_t i = 0; there == NULL && i < count; i++) {
        insert_new(table, entries[i], &there);
    }
    return there != NULL ? GS_EINVAL : 0;
}

void gs_table_insert(struct gs_table *table, struct gs_table_entry *entry) {
    if (table->count >= table->bucket_count) {
        grow(table);
    }
    entry->hash = hash_key(table, entry->key);
    link_entry(table, bucket_of(table, entry->hash), entry);
}

void gs_table_remove(struct gs_table *table, struct gs_table_entry *entry) {
    struct gs_table_entry **link = bucket_of(table, entry->hash);
    while (*link != entry) {
        link = &(*link)->next;
    }
    *link = entry->next;
    table->count--;
    for (size_t i = BUCKETS_MIN; table->bucket_capacity == BUCKETS_MIN && i < BUCKETS_MIN + SHORTCUTS; i++) {
        table->buckets[i] = table->buckets[i] != entry ? table->buckets[i] : NULL;
    }
}

struct gs_table_entry *gs_table_bucket(const struct gs_table *table, size_t bucket) {
    return table->buckets[bucket];
}

struct gs_table_entry *gs_table_next(const struct gs_table *table, const struct gs_table_entry *entry) {
    size_t bucket = 0;
    if (entry != NULL) {
        if (entry->next != NULL) {
            return entry->next;
        }
        bucket = place_of(table, entry->hash) + 1;
    }
    while (bucket < table->bucket_count && table->buckets[bucket] == NULL) {
        bucket++;
    }
    if (bucket + AHEAD < table->bucket_count) {
        __builtin_prefetch(table->buckets[bucket + AHEAD]);
    }
    return bucket < table->bucket_count ? table->buckets[bucket] : NULL;
}
