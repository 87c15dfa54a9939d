/* Which aggregates have changed lately, each once, in the order of their last changes.
 *
 * A reader remembers one number, and finds here what has changed since, however often. Changes have ticks, which rise:
 * the record's position in the log, then a count. What changed at or before `floor` may not be here.
 *
 * Bounded: past GS_RECENT_MAX aggregates the quarter that changed longest ago goes, and the floor rises. */
#ifndef GS_NODE_STREAM_RECENT_H
#define GS_NODE_STREAM_RECENT_H

#include <globalstate/memory.h>

enum { GS_RECENT_MAX = 262144, GS_TICK_BITS = 22 /* for changes between two records */ };

struct gs_recent_item {
    struct gs_recent_item *next; /* of the same bucket */
    uint64_t hash, type_hash;
    uint64_t changed; /* tick of its last change */
    uint64_t version; /* since then; 0: the change is in no record */
    uint32_t type_length;
    uint32_t key_length;
    uint8_t key[]; /* "type/id" */
};

/* Zero-initialise but for the secret; gs_recent_begin, gs_recent_close. */
struct gs_recent {
    uint8_t secret[16]; /* so that nobody can choose names of one bucket */
    uint64_t floor;
    uint64_t tick; /* of the last change */
    struct gs_recent_item **buckets;
    uint32_t bucket_count, count;
    struct gs_recent_order {
        uint64_t tick;
        struct gs_recent_item *item; /* it has changed again since if its own tick is another */
    } * order;
    uint32_t order_count, order_capacity;
};

/* An empty table of what changes after the record at `position`. The secret stays. */
void gs_recent_begin(struct gs_recent *recent, uint64_t position);
void gs_recent_close(struct gs_recent *recent);
/* The record up to which the table does not reach back. */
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

/* The aggregate has changed, in the record at `position` or, if it is volatile (`version` 0), after it. `hash`
 * is its gs_recent_hash. GS_ENOMEM: nothing has changed. */
int gs_recent_note(struct gs_recent *recent, uint64_t hash, struct gs_slice type, struct gs_slice id, uint64_t position,
                   uint64_t version);
/* Borrowed until the next change; NULL: it has not changed since the floor. */
struct gs_recent_item *gs_recent_find(const struct gs_recent *recent, uint64_t hash, struct gs_slice type,
                                      struct gs_slice id);
/* Those that changed last after `tick`, in order: the first index of `order`; then each whose item has that tick. */
uint32_t gs_recent_after(const struct gs_recent *recent, uint64_t tick);

#endif
