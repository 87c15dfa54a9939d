/* The names that come most often, of any number of them, in bounded memory: Space-Saving (Metwally, Agrawal, El Abbadi:
 * "Efficient computation of frequent and top-k elements in data streams", 2005).
 *
 * GS_HOTTEST_KEPT names are kept with a count each. Another one takes the place of the least, and its count too, since
 * it may have come as often before: so `count - error <= true count <= count`. While fewer names than that have come,
 * every count is exact. A name that came in more than one of GS_HOTTEST_KEPT cases is always there. Merging keeps all
 * of this (Agarwal and others: "Mergeable summaries", 2012). */
#ifndef GS_NODE_INSIGHT_HOTTEST_H
#define GS_NODE_INSIGHT_HOTTEST_H

#include <globalstate/memory.h>

enum { GS_HOTTEST_KEPT = 256 };

struct gs_hot {
    uint64_t hash; /* of the name; two of one hash are one */
    uint64_t count;
    uint64_t error; /* the count may be too great by up to this */
    uint64_t bytes; /* that came with the name since it is kept: at least so many in all */
    char *name;     /* owned */
    uint16_t length, room;
    uint16_t next;  /* with the same bucket; index + 1, 0: none */
    uint16_t place; /* in `heap` */
};

/* Zero-initialise. */
struct gs_hottest {
    struct gs_hot *items; /* owned */
    uint16_t *buckets;    /* owned, as many as items have room for: index + 1, 0: none */
    uint16_t *heap;       /* owned: indexes, the least count first */
    uint32_t count, capacity;
    bool full;     /* there were others: one that is not kept may have come as often as the least that is */
    uint64_t lost; /* came when there was no memory at all */
};

/* The name came `count` times, with `bytes`. At most UINT16_MAX bytes of it. 0 or GS_ENOMEM (then it is in `lost`). */
int gs_hottest_add(struct gs_hottest *hottest, struct gs_memory *memory, uint64_t hash, struct gs_slice name,
                   uint64_t count, uint64_t bytes);
/* 0 or GS_ENOMEM (then what is missing is in `lost`). */
int gs_hottest_merge(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hottest *other);
/* The greatest counts, at most `max`, the greatest first; names in order where counts are equal. Borrowed until the
 * next change. Returns how many. */
uint32_t gs_hottest_list(const struct gs_hottest *hottest, const struct gs_hot **ret_items, uint32_t max);
/* NULL: it is not kept. */
const struct gs_hot *gs_hottest_find(const struct gs_hottest *hottest, uint64_t hash);
void gs_hottest_close(struct gs_hottest *hottest, struct gs_memory *memory);

#endif
