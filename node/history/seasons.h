/* A cache of leaderboard seasons that were rebuilt from the log, so that a read costs what it returns.
 *
 * The log stays the source: a read first applies the aggregate's events since the previous read, so it returns what
 * gs_past_rebuild would. That covers late scores and rollbacks. A season is rebuilt after retention has removed events
 * or the store was replaced, and the seasons of an erased aggregate are never returned.
 *
 * The least recently used seasons are evicted at either limit. The season that was read last stays even if it exceeds
 * the size limit alone. Any thread may use the cache. */
#ifndef GS_NODE_HISTORY_SEASONS_H
#define GS_NODE_HISTORY_SEASONS_H

#include "node/history/past.h"

enum {
    GS_SEASONS_MAX = 256,
    GS_SEASONS_BYTES_MAX = 64 * 1024 * 1024,
    GS_SEASONS_RECHECK_MS = 1000 /* how long a final season is returned without reading the store */
};

struct gs_seasons;

/* Everything is borrowed for the call. */
struct gs_season_read {
    struct gs_slice type, id;
    const struct gs_season *season;
    uint64_t generation;   /* gs_history_generation of the store */
    uint64_t strike_epoch; /* gs_core_strike_epoch, from before the store is read */
    /* Receives the state, which is valid during the call. It must not use the cache. */
    int (*use)(void *context, const struct gs_past_state *state, bool is_final);
    void *context;
};

/* NULL when out of memory. */
struct gs_seasons *gs_seasons_new(void);
/* No read may be in progress. NULL is allowed. */
void gs_seasons_free(struct gs_seasons *seasons);

/* Returns the result of `use`, or an error of gs_past_rebuild. Waits while another thread reads the same season. */
int gs_seasons_read(struct gs_seasons *seasons, const struct gs_past *past, const struct gs_season_read *read,
                    struct gs_problem *problem);
/* The same for a final season, without the store and without waiting. GS_EBUSY: call gs_seasons_read instead. */
int gs_seasons_read_final(struct gs_seasons *seasons, struct gs_erased *erased, const struct gs_season_read *read);

#endif
