/* A hash table of intrusive entries with byte-string keys. Names come from clients, so the hash is keyed (SipHash):
 * nobody can choose names that collide. Lookup, insertion and removal take constant time on average. It grows by one
 * bucket an entry (linear hashing: Litwin, VLDB 1980): no insertion waits until millions of entries have moved. */
#ifndef GS_NODE_BASE_TABLE_H
#define GS_NODE_BASE_TABLE_H

#include <globalstate/memory.h>

struct gs_table_entry {
    struct gs_table_entry *next;
    uint64_t hash;
    struct gs_slice key; /* borrowed: lives as long as the entry is in the table */
};

struct gs_table {
    struct gs_table_entry **buckets; /* owned */
    size_t bucket_count;             /* in use */
    size_t bucket_capacity;          /* the next power of two, or 0 */
    size_t count;
    uint8_t secret[16]; /* set before the first use */
};

/* Frees the buckets; entries belong to their owner. */
void gs_table_close(struct gs_table *table);
struct gs_table_entry *gs_table_find(const struct gs_table *table, struct gs_slice key);
/* A lookup in two steps, so that the cache misses of many lookups overlap. The first starts to load the key's bucket
 * and returns its hash. The second returns the first entry of that bucket, or NULL. The table must not be empty. */
uint64_t gs_table_prefetch(const struct gs_table *table, struct gs_slice key);
struct gs_table_entry *gs_table_first_like(const struct gs_table *table, uint64_t hash);
/* Adds an entry whose key is set and is not in the table. */
void gs_table_insert(struct gs_table *table, struct gs_table_entry *entry);
/* The same if its key is not there yet; else `*ret_there` is the entry that has it, and nothing happens. */
void gs_table_insert_new(struct gs_table *table, struct gs_table_entry *entry, struct gs_table_entry **ret_there);
/* Adds many entries, none of whose keys may be there, in a fraction of the time: while one is put in, memory fetches
 * what the next ones need. 0; GS_EINVAL: some may be in. */
int gs_table_insert_all(struct gs_table *table, struct gs_table_entry *const *entries, size_t count);
/* Takes an entry out that is in the table. */
void gs_table_remove(struct gs_table *table, struct gs_table_entry *entry);
/* The first entry of a bucket below bucket_count; `next` leads to the others. Who goes through all buckets in order
 * meets every entry that is there all the time, however the table changes between two of them. */
struct gs_table_entry *gs_table_bucket(const struct gs_table *table, size_t bucket);
/* Walks all entries: pass NULL first, then the last result; NULL at the end. The table must not change meanwhile. */
struct gs_table_entry *gs_table_next(const struct gs_table *table, const struct gs_table_entry *entry);

#endif
