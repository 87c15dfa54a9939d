/* Estimates how often each of any number of names has occurred, in 40 KiB: a Count Sketch (Charikar, Chen,
 * Farach-Colton: "Finding frequent items in data streams", 2002).
 *
 * In each row a name adds its count to one counter, with a sign that its hash chooses, so the other names of that
 * counter tend to cancel. The estimate is the median of the rows. Its error grows with the square root of the sum of
 * the squared counts, not with their sum: a million names that occur once each cause an error of about 12 (one standard
 * deviation). Merging two sketches gives exactly the sketch of both streams. Hashes must be uniform in all 64 bits. */
#ifndef GS_NODE_INSIGHT_COUNT_SKETCH_H
#define GS_NODE_INSIGHT_COUNT_SKETCH_H

#include <stdint.h>

enum { GS_COUNT_SKETCH_ROWS = 5, GS_COUNT_SKETCH_BITS = 11, GS_COUNT_SKETCH_WIDTH = 1 << GS_COUNT_SKETCH_BITS };

/* Estimates how often each name has occurred. Zero-initialize it. The counters are signed numbers modulo 2^32, so a
 * name may be added up to 2^31 times. */
struct gs_count_sketch {
    uint32_t counters[GS_COUNT_SKETCH_ROWS][GS_COUNT_SKETCH_WIDTH];
};

void gs_count_sketch_add(struct gs_count_sketch *sketch, uint64_t hash, uint64_t count);
void gs_count_sketch_merge(struct gs_count_sketch *sketch, const struct gs_count_sketch *other);
/* Estimates how often the name with this hash has occurred. A negative estimate is returned as 0. */
uint64_t gs_count_sketch_estimate(const struct gs_count_sketch *sketch, uint64_t hash);
/* Returns the margin of error of every estimate: six standard deviations, computed from all counters of the sketch. */
uint64_t gs_count_sketch_error(const struct gs_count_sketch *sketch);

#endif
