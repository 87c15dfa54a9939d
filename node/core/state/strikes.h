/* Tracks `strike` operations, which change seasons that readers have cached as final (node/history/seasons.h). */
#ifndef GS_NODE_CORE_STRIKES_H
#define GS_NODE_CORE_STRIKES_H

#include <stdint.h>

struct gs_core;
struct gs_delta;

/* Call for each applied delta, to record whether it has a strike. */
void gs_strikes_notice(struct gs_core *core, const struct gs_delta *delta);
/* A number that changes when a commit with a strike has been stored. */
uint64_t gs_core_strike_epoch(const struct gs_core *core);

#endif
