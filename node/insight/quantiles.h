/* Estimates quantiles of integers within 1% of an added value, using DDSketch (Masson, Rim, Lee: "DDSketch: a fast and
 * fully-mergeable quantile sketch", 2019).
 *
 * Bucket bounds are powers of about 1.02, and all values in a bucket are reported as one number. Merging adds the
 * buckets, which gives the sketch of all values. Fewer than 2,300 buckets cover 0 to UINT64_MAX, and only those between
 * the minimum and the maximum are allocated, at 4 bytes each. The maximum is exact. A bucket's count saturates at
 * UINT32_MAX. */
#ifndef GS_NODE_INSIGHT_QUANTILES_H
#define GS_NODE_INSIGHT_QUANTILES_H

#include <globalstate/memory.h>

#define GS_QUANTILES_ERROR 0.01

/* A histogram from which quantiles are estimated. Zero-initialize it. */
struct gs_quantiles {
    uint32_t *buckets; /* the number of values in each allocated bucket; owned */
    uint32_t first;    /* the index of buckets[0] among all possible buckets */
    uint32_t capacity;
    uint64_t zeros;
    uint64_t count;
    uint64_t max;
};

/* Adds a sample. Returns 0, or GS_ENOMEM without adding it. */
int gs_quantiles_add(struct gs_quantiles *quantiles, struct gs_memory *memory, uint64_t value);
/* Adds the samples of `other` to `quantiles`. Returns 0, or GS_ENOMEM without changing anything. */
int gs_quantiles_merge(struct gs_quantiles *quantiles, struct gs_memory *memory, const struct gs_quantiles *other);
/* Returns the quantile `part` (0 to 1), or 0 if the sketch is empty. */
uint64_t gs_quantiles_at(const struct gs_quantiles *quantiles, double part);
void gs_quantiles_close(struct gs_quantiles *quantiles, struct gs_memory *memory);

#endif
