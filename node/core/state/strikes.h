/* Tracks `strike` operations, which remove an entry from a leaderboard's past season. They invalidate seasons that
 * readers have cached as final (node/history/seasons.h). */
#ifndef GS_NODE_CORE_STRIKES_H
#define GS_NODE_CORE_STRIKES_H

#include <stdint.h>

struct gs_core;
struct gs_delta;

/* Records whether the delta has a `strike` operation, which changes a leaderboard's past season. Call it for each
 * applied delta. */
void gs_strikes_notice(struct gs_core *core, const struct gs_delta *delta);
/* Returns a number that changes whenever a `strike` operation, which changes a leaderboard's past season, reaches the
 * disk. Cached seasons are outdated when it changes. */
uint64_t gs_core_strike_epoch(const struct gs_core *core);

#endif
