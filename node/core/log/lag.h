/* When our own commits were sealed, and how long they are: how far behind is a peer? */
#ifndef GS_NODE_CORE_LOG_LAG_H
#define GS_NODE_CORE_LOG_LAG_H

#include <globalstate/memory.h>

struct gs_core;

enum {
    COMMITS_KEPT = 1024 /* entries that remember own commits, for the lag of peers; enough for 2^36 commits */
};

/* A run of consecutive commits of this node. */
struct gs_lag_commits {
    uint64_t count; /* a power of two */
    uint64_t last_seq;
    uint64_t ms;           /* when the first of them was sealed */
    uint64_t bytes_before; /* this node's log bytes before them */
};

/* Our own commit, just sealed. */
void gs_lag_remember(struct gs_core *core, uint64_t last_seq, size_t bytes);
/* How far behind a peer is that has our own events up to `seq`: bytes of our log, and milliseconds since the oldest
 * event it lacks was sealed. Both 0 if it lacks none of this life. Never too little, too much by at most a thirtieth.
 */
void gs_lag_own(const struct gs_core *core, uint64_t seq, uint64_t *ret_bytes, uint64_t *ret_age_ms);

/* Discards the recorded commits, whose sequence numbers belong to the previous incarnation. */
void gs_lag_begin_incarnation(struct gs_core *core);
/* Returns the recorded size of this node's own batches. */
uint64_t gs_lag_own_bytes(const struct gs_core *core);

#endif
