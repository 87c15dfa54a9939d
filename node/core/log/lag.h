/* Records the times and sizes of this node's commits, to compute the replication lag of peers. */
#ifndef GS_NODE_CORE_LOG_LAG_H
#define GS_NODE_CORE_LOG_LAG_H

#include <globalstate/memory.h>

struct gs_core;

enum {
    COMMITS_KEPT = 1024 /* the capacity of gs_lag.commits; older entries are merged, so it covers 2^36 commits */
};

/* A run of consecutive commits of this node. */
struct gs_lag_commits {
    uint64_t count; /* the number of commits, which is a power of two */
    uint64_t last_seq;
    uint64_t ms;           /* the wall clock when the first commit of this entry was signed */
    uint64_t bytes_before; /* the total size of this node's batches before this entry */
};

/* Records the time, size and last sequence number of a batch that this node has just signed. */
void gs_lag_remember(struct gs_core *core, uint64_t last_seq, size_t bytes);
/* Computes the lag of a peer that has this node's events up to `seq`: the missing log bytes, and the time since the
 * oldest missing event was sealed. Both are 0 if it lacks no event of this incarnation. The results are upper bounds,
 * and too high by at most a thirtieth. */
void gs_lag_own(const struct gs_core *core, uint64_t seq, uint64_t *ret_bytes, uint64_t *ret_age_ms);

/* Discards the recorded commits, whose sequence numbers belong to the previous incarnation. */
void gs_lag_begin_incarnation(struct gs_core *core);
/* Returns the total size of the batches that this node has signed, as recorded by gs_lag_remember. */
uint64_t gs_lag_own_bytes(const struct gs_core *core);

#endif
