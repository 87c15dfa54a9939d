/* The most frequent names of a stream with any number of names, in bounded memory.
 *
 * Up to GS_HOTTEST_KEPT names are tracked, and their occurrences are counted exactly. All other occurrences go into a
 * Count Sketch (count_sketch.h), which is allocated when the first name finds no room. A name whose estimate exceeds
 * the smallest tracked count replaces that name, and the replaced name's occurrences move into the sketch. No
 * occurrence is forgotten, so a name's count does not depend on when it began to be tracked, and frequent names add no
 * noise to the sketch. Merging keeps these properties. */
#ifndef GS_NODE_INSIGHT_HOTTEST_H
#define GS_NODE_INSIGHT_HOTTEST_H

#include "node/insight/count_sketch.h"

#include <globalstate/memory.h>

enum { GS_HOTTEST_KEPT = 256 };

struct gs_hot {
    uint64_t hash;  /* The name's hash. Names with equal hashes count as one. */
    uint64_t count; /* the name's occurrences: `seen`, plus an estimate of the untracked ones unless `is_exact` */
    uint64_t seen;  /* occurrences while the name was tracked: a lower bound */
    uint64_t bytes; /* The total size of the occurrences in `seen`. */
    char *name;     /* the name, of `length` bytes; owned */
    uint16_t length, room;
    uint16_t next;  /* The index + 1 of the next item in the bucket, or 0. */
    uint16_t place; /* The item's index in `heap`. */
    bool is_exact;  /* `count` is exact, because every occurrence of the name was tracked */
};

/* The most frequent names of a stream, with their counts. Zero-initialize it. */
struct gs_hottest {
    struct gs_hot *items; /* the tracked names; owned */
    uint16_t *buckets;    /* The `capacity` hash buckets, each an item's index + 1, or 0; owned. */
    uint16_t *heap;       /* A min-heap of item indexes, by count; owned. */
    uint32_t count, capacity;
    /* the approximate counts of untracked names; owned. NULL while every name is tracked */
    struct gs_count_sketch *others;
    uint64_t total; /* occurrences of all names */
    uint64_t lost;  /* The occurrences that were dropped for lack of memory. */
};

/* Adds `count` occurrences, of total size `bytes`, of a name of at most UINT16_MAX bytes. Returns 0, or GS_ENOMEM after
 * adding them to `lost`. */
int gs_hottest_add(struct gs_hottest *hottest, struct gs_memory *memory, uint64_t hash, struct gs_slice name,
                   uint64_t count, uint64_t bytes);
/* Adds the counts of `other` to `hottest`. Returns 0, or GS_ENOMEM after adding the dropped occurrences to `lost`. */
int gs_hottest_merge(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hottest *other);
/* Fills `ret_items` with at most `max` names, by descending count and then by name, and returns their number. The items
 * are valid until `hottest` changes. */
uint32_t gs_hottest_list(const struct gs_hottest *hottest, const struct gs_hot **ret_items, uint32_t max);
/* Returns the margin of error of the estimated counts, or 0 while all counts are exact. It excludes the occurrences
 * that were dropped for lack of memory (`lost`). */
uint64_t gs_hottest_margin(const struct gs_hottest *hottest);
/* Returns the entry of the name with this hash, or NULL if the name is not tracked. */
const struct gs_hot *gs_hottest_find(const struct gs_hottest *hottest, uint64_t hash);
void gs_hottest_close(struct gs_hottest *hottest, struct gs_memory *memory);

#endif
