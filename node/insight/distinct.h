/* How many different ones: exact up to 1,536, then a HyperLogLog (Flajolet, Fusy, Gandouet, Meunier 2007; the estimate
 * by Ertl 2017) of 16,384 registers, whose standard error is 0.8 %. Merging gives what one sketch of all would.
 *
 * What is counted are hashes of 64 bits that nobody can choose: two in a million million of different ones are taken
 * for one. At most 16 KB. */
#ifndef GS_NODE_INSIGHT_DISTINCT_H
#define GS_NODE_INSIGHT_DISTINCT_H

#include <globalstate/memory.h>

enum { GS_DISTINCT_EXACT = 1536, GS_DISTINCT_PRECISION = 14, GS_DISTINCT_REGISTERS = 1 << GS_DISTINCT_PRECISION };

/* Zero-initialise. */
struct gs_distinct {
    uint64_t *hashes; /* owned: a table, 0 where it is empty … */
    uint32_t capacity, count;
    uint8_t *ranks; /* … or, once there were too many, owned: of the registers */
};

/* 0 or GS_ENOMEM (then it may be missing). */
int gs_distinct_add(struct gs_distinct *distinct, struct gs_memory *memory, uint64_t hash);
/* 0 or GS_ENOMEM (then some may be missing). */
int gs_distinct_merge(struct gs_distinct *distinct, struct gs_memory *memory, const struct gs_distinct *other);
uint64_t gs_distinct_count(const struct gs_distinct *distinct);
/* What the count may be wrong by, relative to it: 0 while it is exact, else three standard errors (of a thousand counts
 * three are further off). */
double gs_distinct_error(const struct gs_distinct *distinct);
void gs_distinct_close(struct gs_distinct *distinct, struct gs_memory *memory);

#endif
