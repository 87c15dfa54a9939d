/* Estimates from the registers of a HyperLogLog how many distinct values were observed.
 *
 * This is the improved raw estimator of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
 * 2017 (arXiv:1702.01284), section 4, algorithm 6. It needs no table of corrections and no switch between small and
 * large counts. It uses only exactly rounded operations (+, -, *, /, sqrt) in a fixed order, so every machine gets the
 * same result. */
#ifndef GLOBALSTATE_RANKS_H
#define GLOBALSTATE_RANKS_H

#include <stdint.h>

/* Estimates the number of distinct values in a HyperLogLog. `counts[r]` is the number of its registers with the value
 * (rank) r, from 0 (empty) to `rank_max` (full). The standard error is 1.04 / sqrt(registers). Returns INT64_MAX if
 * every register is full. */
int64_t gs_ranks_estimate(const uint32_t *counts, uint32_t registers, uint32_t rank_max);

#endif
