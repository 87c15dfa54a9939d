/* From the registers of a HyperLogLog to a number: how many distinct values were observed.
 *
 * The improved raw estimator of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017
 * (arXiv:1702.01284), section 4, algorithm 6. It needs no table of corrections and no switch between small and large
 * counts. Only exactly rounded operations (+, -, *, /, sqrt), always in the same order: every machine gets the same
 * number. */
#ifndef GLOBALSTATE_RANKS_H
#define GLOBALSTATE_RANKS_H

#include <stdint.h>

/* Estimates the number of distinct values. `counts[r]` is the number of registers with rank r, from 0 (empty) to
 * `rank_max` (full). The standard error is 1.04 / sqrt(registers). Returns INT64_MAX if every register is full. */
int64_t gs_ranks_estimate(const uint32_t *counts, uint32_t registers, uint32_t rank_max);

#endif
