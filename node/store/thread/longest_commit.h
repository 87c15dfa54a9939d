/* The duration of the process's longest commit, which bounds the percentiles of GET /analytics/load. */
#ifndef GS_NODE_STORE_THREAD_LONGEST_COMMIT_H
#define GS_NODE_STORE_THREAD_LONGEST_COMMIT_H

#include <stdatomic.h>

/* The store thread raises it, and its one reader resets it. It outlives the store threads that a recovery replaces.
 * The definition is weak, because a program can link the service without the store thread. */
[[gnu::weak]] atomic_ullong gs_longest_commit_us;

#endif
