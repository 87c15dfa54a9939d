/* A table of recently changed aggregates. Each appears once, ordered by its last change.
 *
 * Each change has an increasing *tick*, which consists of the record's position in the log and a counter. A reader
 * stores one tick, and finds all aggregates that have changed since. Changes at or before `floor` may be missing.
 *
 * Above GS_RECENT_MAX aggregates, the table evicts the oldest quarter and raises the floor. */
#ifndef GS_NODE_STREAM_RECENT_H
#define GS_NODE_STREAM_RECENT_H

#include <globalstate/memory.h>

enum { GS_RECENT_MAX = 262144, GS_TICK_BITS = 22 /* the counter's bits in a tick */ };

struct gs_recent_item {
    struct gs_recent_item *next; /* the next item in the same bucket */
    uint64_t hash, type_hash;
    uint64_t changed; /* the sequence number (tick) of the aggregate's last change */
    uint64_t version; /* the version after the last change, or 0 if that change is not in the log */
    uint32_t type_length;
    uint32_t key_length;
    uint8_t key[]; /* "type/id" */
};

/* A table of recently changed aggregates. Zero-initialize it, set `secret`, and call gs_recent_begin. Free it with
 * gs_recent_close. */
struct gs_recent {
    uint8_t secret[16]; /* the hash key, which prevents clients from choosing names that collide */
    uint64_t floor;
    uint64_t tick; /* the sequence number of the last change: a log position and a counter */
    struct gs_recent_item **buckets;
    uint32_t bucket_count, count;
    struct gs_recent_order {
        uint64_t tick;
        /* the changed aggregate; this entry is outdated if item->changed differs from `tick` */
        struct gs_recent_item *item;
    } * order;
    uint32_t order_count, order_capacity;
};

/* Empties the table, which then tracks the changes after the record at `position`. The secret is unchanged. */
void gs_recent_begin(struct gs_recent *recent, uint64_t position);
void gs_recent_close(struct gs_recent *recent);
/* Returns the position of the last record whose changes may be missing from the table. */
static inline uint64_t gs_recent_floor(const struct gs_recent *recent) {
    return recent->floor >> GS_TICK_BITS;
}

static inline struct gs_slice gs_recent_type(const struct gs_recent_item *item) {
    return gs_slice_make(item->key, item->type_length);
}
static inline struct gs_slice gs_recent_id(const struct gs_recent_item *item) {
    return gs_slice_make(item->key + item->type_length + 1, item->key_length - item->type_length - 1);
}

uint64_t gs_recent_hash(const struct gs_recent *recent, struct gs_slice type, struct gs_slice id);

/* Records a change of the aggregate in the record at `position`, or after that record if the aggregate is volatile
 * (`version` is 0). `hash` is its gs_recent_hash. */
void gs_recent_note(struct gs_recent *recent, uint64_t hash, struct gs_slice type, struct gs_slice id,
                    uint64_t position, uint64_t version);
/* Returns the aggregate's item, or NULL if the table has no recent change of it. The item is valid until the table
 * changes. */
struct gs_recent_item *gs_recent_find(const struct gs_recent *recent, uint64_t hash, struct gs_slice type,
                                      struct gs_slice id);
/* Returns the index in recent->order of the first change whose sequence number is above `tick`. The caller iterates
 * from there, and skips outdated entries, whose `tick` differs from item->changed. */
uint32_t gs_recent_after(const struct gs_recent *recent, uint64_t tick);

#endif
