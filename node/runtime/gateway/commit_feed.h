/* Passes copies of stored commits from the node's event loop to the thread that serves live streams.
 *
 * Each stored commit is either queued or reported as an interruption (a gap in the queue), before other threads can
 * read its changes through the gateway. A consumer that sees no interruption has therefore received every commit up to
 * the end of the log. The feed is an optimization: if memory is short, it reports an interruption, and the consumer
 * reads the store. */
#ifndef GS_NODE_RUNTIME_GATEWAY_COMMIT_FEED_H
#define GS_NODE_RUNTIME_GATEWAY_COMMIT_FEED_H

#include <globalstate/memory.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

enum { GS_COMMIT_FEED_BYTES_MAX = 4 * 1024 * 1024 };

/* A copy of one commit, queued for live streams. It is a single allocation that includes the bytes of the slices. */
struct gs_fed_commit {
    struct gs_fed_commit *next;
    uint64_t position; /* the position of the first record */
    uint32_t count;
    struct gs_slice records;
    struct gs_slice priors; /* the aggregates' versions and vector clocks before the commit (node/model/priors.h) */
};

struct gs_commit_feed {
    atomic_bool has_consumer;
    struct gs_fed_commit *in_flight; /* the commit that is being stored; only the event loop uses it */
    pthread_mutex_t lock;            /* guards the members below */
    struct gs_fed_commit *first, *last;
    size_t bytes;
    bool interrupted;
};

void gs_commit_feed_init(struct gs_commit_feed *feed);
void gs_commit_feed_destroy(struct gs_commit_feed *feed);

/* Copies a commit that the event loop is about to store, so that gs_commit_feed_stored can queue it. Pass NULL if the
 * aggregates' previous versions (`priors`) are unavailable; the consumer then reads the commit from the store. */
void gs_commit_feed_hold(struct gs_commit_feed *feed, const struct gs_fed_commit *commit);
/* Reports that the commit passed to gs_commit_feed_hold is durable. */
void gs_commit_feed_stored(struct gs_commit_feed *feed);
/* Discards the queued commits, and signals the consumer to read the store instead. Call it when the log changes other
 * than by an append. */
void gs_commit_feed_interrupt(struct gs_commit_feed *feed);

/* Removes and returns the queued commits, oldest first; the caller frees them. Sets `*ret_interrupted` if commits may
 * be missing before the returned ones. The consumer's thread calls this, and its first call enables the queue. */
struct gs_fed_commit *gs_commit_feed_take(struct gs_commit_feed *feed, bool *ret_interrupted);
/* Discards the queued commits, and stops copying new ones until the next gs_commit_feed_take. */
void gs_commit_feed_stop(struct gs_commit_feed *feed);
void gs_fed_commits_free(struct gs_fed_commit *first);

#endif
