/* A cache of leaderboard seasons that were rebuilt from the log, so that a read need not replay the history.
 *
 * A read first applies the aggregate's events since the previous read, so it returns what gs_past_rebuild would,
 * including late scores and rollbacks. A season is rebuilt after retention has removed events or the store was
 * replaced. The seasons of an erased aggregate are never returned.
 *
 * The least recently used seasons are evicted beyond GS_SEASONS_MAX or GS_SEASONS_BYTES_MAX. The season that was read
 * last stays even if it alone exceeds the size limit. Any thread may use the cache. */
#ifndef GS_NODE_HISTORY_SEASONS_H
#define GS_NODE_HISTORY_SEASONS_H

#include "node/history/past.h"

enum {
    GS_SEASONS_MAX = 256,
    GS_SEASONS_BYTES_MAX = 64 * 1024 * 1024,
    /* how long a season that has ended in all regions is served from the cache without reading the store */
    GS_SEASONS_RECHECK_MS = 1000
};

struct gs_seasons;

/* A request to read one leaderboard season. All members are borrowed for the duration of the read. */
struct gs_season_read {
    struct gs_slice type, id;
    const struct gs_season *season;
    uint64_t generation; /* gs_history_generation, or that of the reader */
    /* The result of gs_core_strike_epoch, taken before the store is read. It changes with `strike` operations, which
     * can alter ended seasons. */
    uint64_t strike_epoch;
    /* Receives the season's state, which is valid during the call. The callback must not use the season cache. */
    int (*use)(void *context, const struct gs_past_state *state, bool is_final);
    void *context;
};

/* Returns an empty cache. */
struct gs_seasons *gs_seasons_new(void);
/* Frees the cache. No read may be in progress. NULL is allowed. */
void gs_seasons_free(struct gs_seasons *seasons);

/* Brings the cached season up to date with the log, and passes it to `read->use`. Returns that callback's result, or an
 * error of gs_past_rebuild. Waits while another thread reads the same season. */
int gs_seasons_read(struct gs_seasons *seasons, const struct gs_past *past, const struct gs_season_read *read,
                    struct gs_problem *problem);
/* Passes a cached season that has ended in all regions to `read->use`, and returns that callback's result. It never
 * reads the store or waits. If the cache cannot serve the season now, it returns GS_EBUSY; call gs_seasons_read
 * instead. */
int gs_seasons_read_final(struct gs_seasons *seasons, struct gs_erased *erased, const struct gs_season_read *read);

#endif
