/* The parts of one aggregate, for the files that keep them up. All of it lies in the aggregate's memory. */
#ifndef GS_CRDT_PARTS_PARTS_H
#define GS_CRDT_PARTS_PARTS_H

#include "crdt/aggregate/impl.h"
#include "crdt/parts/walk.h"

#include <globalstate/parts.h>

enum { GS_PART_HASH_SIZE = 32 };

/* What begins with an item in the fingerprint. */
enum gs_begins { GS_BEGINS_NOTHING, GS_BEGINS_RUN, GS_BEGINS_GROUP /* and its first run */ };

/* The items from its key on, up to the next part's. */
struct gs_range {
    uint8_t *bytes; /* owned: their full encoding */
    struct gs_range *next_stale;
    uint32_t length;
    uint32_t entries;
    uint32_t key_length;
    uint8_t begins;                        /* enum gs_begins */
    bool is_stale : 1;                     /* in the list of those to be made anew */
    bool is_changed : 1;                   /* since its run was hashed */
    bool has_changed : 1;                  /* of a group's first: one of the group's parts is */
    bool is_unclean : 1;                   /* it may hold bookkeeping */
    uint8_t run_hash[GS_PART_HASH_SIZE];   /* of what it begins */
    uint8_t group_hash[GS_PART_HASH_SIZE]; /* likewise */
    uint8_t key[];
};

struct gs_parts {
    struct gs_ordered all;     /* of struct gs_range, owned, by key; the first has the empty key */
    struct gs_ordered groups;  /* those that begin one */
    struct gs_origins origins; /* as they were met: a new one changes no byte */
    struct gs_range *stale;
    uint64_t entries;
    uint32_t doubted; /* the place of the next one to be */
    bool is_hashed;   /* none is stale or changed */
};

static inline struct gs_slice gs_range_key(const struct gs_range *part) {
    return gs_slice_make(part->key, part->key_length);
}

/* Where a part ends that stands before this one, which may be NULL. */
static inline struct gs_slice gs_range_until(const struct gs_range *next) {
    return next ? gs_range_key(next) : (struct gs_slice){0};
}

/* A gs_ordered_compare_fn of a struct gs_slice and a part. */
int gs_range_compare(const void *key, const void *part);
void gs_range_outdate(struct gs_parts *parts, struct gs_range *part);
/* The item of this key has changed, and so have the numbers of what lies in the maps above it. */
void gs_parts_touch_way(struct gs_parts *parts, struct gs_slice key);

enum gs_begins gs_item_begins(const struct gs_item *item);
/* Hashes runs and groups with changed parts; none is stale. As gs_aggregate_refresh. */
int gs_parts_hash(struct gs_aggregate *aggregate, size_t most, size_t *spent);

#endif
