/* The internal representation of *parts*: cached pieces of a large aggregate's encoding (globalstate/parts.h). They are
 * allocated in the aggregate's memory. */
#ifndef GS_CRDT_PARTS_PARTS_H
#define GS_CRDT_PARTS_PARTS_H

#include "crdt/aggregate/impl.h"
#include "crdt/parts/walk.h"

#include <globalstate/parts.h>

enum { GS_PART_HASH_SIZE = 32 };

/* A large aggregate is hashed in levels: consecutive entries form a *run*, and consecutive runs form a *group*. This
 * enum says whether a run or a group starts at an item. */
enum gs_begins { GS_BEGINS_NOTHING, GS_BEGINS_RUN, GS_BEGINS_GROUP /* A group also starts a run. */ };

/* One *part* of a large aggregate: the cached encoding of its items (walk.h) from `key` up to the next part's key. */
struct gs_range {
    uint8_t *bytes; /* The full encoding of the items; owned. */
    struct gs_range *next_stale;
    uint32_t length;
    uint32_t entries;
    uint32_t key_length;
    uint8_t begins;       /* Whether a hashed run or group of entries starts at this part (enum gs_begins). */
    bool is_stale : 1;    /* The part is in the list of parts to rebuild. */
    bool is_changed : 1;  /* The part has changed since the hash that covers it was computed. */
    bool has_changed : 1; /* Set in a group's first part if any part of the group has changed. */
    bool is_unclean : 1;  /* The part may hold metadata that compaction can remove. */
    uint8_t run_hash[GS_PART_HASH_SIZE];   /* The hash of the run that starts at this part. */
    uint8_t group_hash[GS_PART_HASH_SIZE]; /* The hash of the group that starts at this part. */
    uint8_t key[];
};

struct gs_parts {
    struct gs_ordered all;     /* The owned gs_range structs, sorted by key. The first has the empty key. */
    struct gs_ordered groups;  /* The parts that start a group, which is a range of parts that are hashed together. */
    struct gs_origins origins; /* The origins in order of appearance, so that adding one changes no encoded bytes. */
    struct gs_range *stale;
    uint64_t entries;
    uint32_t doubted; /* The index of the next part that gs_aggregate_doubt marks as stale. */
    bool is_hashed;   /* The cached encodings and hashes of all parts are up to date. */
};

static inline struct gs_slice gs_range_key(const struct gs_range *part) {
    return gs_slice_make(part->key, part->key_length);
}

/* Returns the key at which a part ends, given the part `next` that follows it. Returns an empty slice, meaning no
 * limit, if `next` is NULL. */
static inline struct gs_slice gs_range_until(const struct gs_range *next) {
    return next ? gs_range_key(next) : (struct gs_slice){0};
}

/* Compares `key`, a struct gs_slice, with the start key of `part`, a struct gs_range. It is a gs_ordered_compare_fn. */
int gs_range_compare(const void *key, const void *part);
void gs_range_outdate(struct gs_parts *parts, struct gs_range *part);
/* Marks cached parts of an aggregate's encoding as stale: those with the item at `key`, and with the member counts of
 * the maps that contain the item. */
void gs_parts_touch_way(struct gs_parts *parts, struct gs_slice key);

enum gs_begins gs_item_begins(const struct gs_item *item);
/* Recomputes the hashes that cover the changed parts of a large aggregate. The parts' cached encodings must be up to
 * date. Adds the processed bytes to `*spent`, and stops when that reaches `most`. Returns 0, GS_EBUSY if work remains,
 * or GS_ENOMEM. */
int gs_parts_hash(struct gs_aggregate *aggregate, size_t most, size_t *spent);

#endif
