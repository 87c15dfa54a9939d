/* Passes copies of stored commits from the loop to the thread that serves listeners.
 *
 * Each stored commit is either queued or reported as an interruption, before its changes can be read anywhere else in
 * the gateway. A consumer that sees no interruption therefore has the end of the log. The feed is an optimization: if
 * memory is short, it reports an interruption, and the consumer reads the store. */
#ifndef GS_NODE_RUNTIME_GATEWAY_COMMIT_FEED_H
#define GS_NODE_RUNTIME_GATEWAY_COMMIT_FEED_H

#include <globalstate/memory.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

enum { GS_COMMIT_FEED_BYTES_MAX = 4 * 1024 * 1024 };

/* One allocation, which includes the bytes of the slices. */
struct gs_fed_commit {
    struct gs_fed_commit *next;
    uint64_t position; /* the position of the first record */
    uint32_t count;
    struct gs_slice records;
    struct gs_slice priors; /* node/model/priors.h */
};

struct gs_commit_feed {
    atomic_bool has_consumer;
    struct gs_fed_commit *in_flight; /* the commit that is being stored; only the loop uses it */
    pthread_mutex_t lock;            /* guards the rest */
    struct gs_fed_commit *first, *last;
    size_t bytes;
    bool interrupted;
};

void gs_commit_feed_init(struct gs_commit_feed *feed);
void gs_commit_feed_destroy(struct gs_commit_feed *feed);

/* For the loop. Copies the commit that is being passed to the store; NULL if it has no priors. */
void gs_commit_feed_hold(struct gs_commit_feed *feed, const struct gs_fed_commit *commit);
/* Reports that the commit passed to gs_commit_feed_hold is durable. */
void gs_commit_feed_stored(struct gs_commit_feed *feed);
/* The log has changed in another way than by an append. */
void gs_commit_feed_interrupt(struct gs_commit_feed *feed);

/* For the consumer. Starts the feed, and returns the queued commits in order; the caller frees them. An interruption
 * precedes these commits. */
struct gs_fed_commit *gs_commit_feed_take(struct gs_commit_feed *feed, bool *ret_interrupted);
/* Nothing is copied until the next gs_commit_feed_take. */
void gs_commit_feed_stop(struct gs_commit_feed *feed);
void gs_fed_commits_free(struct gs_fed_commit *first);

#endif
