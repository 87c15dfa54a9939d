/* Quantiles of whole numbers, each within 1 % of a value that was added: DDSketch (Masson, Rim, Lee: "DDSketch: a fast
 * and fully-mergeable quantile sketch", 2019).
 *
 * A value falls into the bucket between two powers of 1.02 or so; what is between them is told as one number. Merging
 * adds buckets up: it gives what one sketch of all values would. From 0 to UINT64_MAX there are fewer than 2,300
 * buckets, and only those between the least and the greatest value take memory: 4 bytes each. The greatest value is
 * exact. Counts stop at UINT32_MAX a bucket. */
#ifndef GS_NODE_INSIGHT_QUANTILES_H
#define GS_NODE_INSIGHT_QUANTILES_H

#include <globalstate/memory.h>

#define GS_QUANTILES_ERROR 0.01

/* Zero-initialise. */
struct gs_quantiles {
    uint32_t *buckets; /* owned */
    uint32_t first;    /* the number of buckets[0] */
    uint32_t capacity;
    uint64_t zeros;
    uint64_t count;
    uint64_t max;
};

/* 0 or GS_ENOMEM (then the value is not in). */
int gs_quantiles_add(struct gs_quantiles *quantiles, struct gs_memory *memory, uint64_t value);
/* 0 or GS_ENOMEM (then nothing has changed). */
int gs_quantiles_merge(struct gs_quantiles *quantiles, struct gs_memory *memory, const struct gs_quantiles *other);
/* The value that a share of `part` (0 … 1) is not greater than; 0 if there are none. */
uint64_t gs_quantiles_at(const struct gs_quantiles *quantiles, double part);
void gs_quantiles_close(struct gs_quantiles *quantiles, struct gs_memory *memory);

#endif
