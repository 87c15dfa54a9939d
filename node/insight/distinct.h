/* Counts distinct values in at most 16 KB. It is exact up to 1,536 values, and then becomes a HyperLogLog (Flajolet,
 * Fusy, Gandouet, Meunier 2007; estimator by Ertl 2017) with 16,384 registers and a standard error of 0.8%. Merging
 * gives the sketch of the union.
 *
 * The inputs are 64-bit hashes that clients cannot choose, so only about two in 10^12 distinct values collide. */
#ifndef GS_NODE_INSIGHT_DISTINCT_H
#define GS_NODE_INSIGHT_DISTINCT_H

#include <globalstate/memory.h>

enum { GS_DISTINCT_EXACT = 1536, GS_DISTINCT_PRECISION = 14, GS_DISTINCT_REGISTERS = 1 << GS_DISTINCT_PRECISION };

/* An approximate count of distinct values. Zero-initialize it. */
struct gs_distinct {
    uint64_t *hashes; /* The hash table for exact counting, with 0 in empty slots; owned. */
    uint32_t capacity, count;
    uint8_t *ranks; /* The HyperLogLog registers, which replace `hashes` beyond the exact limit; owned. */
};

/* Counts the value with this hash. Returns 0, or GS_ENOMEM, after which the value may be uncounted. */
int gs_distinct_add(struct gs_distinct *distinct, struct gs_memory *memory, uint64_t hash);
/* Adds the values of `other` to `distinct`. Returns 0, or GS_ENOMEM after a partial merge. */
int gs_distinct_merge(struct gs_distinct *distinct, struct gs_memory *memory, const struct gs_distinct *other);
uint64_t gs_distinct_count(const struct gs_distinct *distinct);
/* Returns the count's relative error: 0 while it is exact, and otherwise three standard errors (99.7% confidence). */
double gs_distinct_error(const struct gs_distinct *distinct);
void gs_distinct_close(struct gs_distinct *distinct, struct gs_memory *memory);

#endif
