/* Keeps the newest commits in memory for all who follow the log, in two forms.
 *
 * The *window* has the newest records. Any thread may look one up, and reads the store if it is missing. A record
 * enters the window after it is durable, and leaves before the store changes it.
 *
 * The *queue* passes commits to the thread of the live streams. Each stored commit is either queued or reported as an
 * interruption, before other threads can read its changes through the gateway. A consumer that sees no interruption has
 * therefore received every commit up to the end of the log. */
#ifndef GS_NODE_STORE_COMMIT_FEED_H
#define GS_NODE_STORE_COMMIT_FEED_H

#include "node/model/fed_commit.h"
#include "node/store/log/row.h"

#include <pthread.h>
#include <stdatomic.h>

enum { GS_COMMIT_FEED_BYTES_MAX = 4 * 1024 * 1024, GS_COMMIT_FEED_RECORDS_MAX = 4096 /* the limits of the window */ };

/* Returns how many windows of commits may wait for late live streams: 8, or fewer with a small memory budget. */
uint32_t gs_commit_feed_backlog_windows(void);

struct gs_fed_record {
    struct gs_log_row row;
    struct gs_fed_commit *commit; /* a reference to the owner of the row's bytes */
};

struct gs_commit_feed {
    atomic_bool has_consumer;
    _Atomic uint64_t held_position;  /* of the last record that was passed to the store */
    struct gs_fed_commit *in_flight; /* the commit that is being stored; only the event loop uses it */
    pthread_mutex_t lock;            /* guards the members below */
    struct gs_fed_commit *first, *last;
    size_t bytes;
    bool interrupted;
    struct {
        uint64_t after; /* no record up to this position is in the window, or may enter it */
        uint32_t count;
        size_t bytes;
        struct gs_fed_record records[GS_COMMIT_FEED_RECORDS_MAX]; /* a ring, indexed by position */
    } window;
};

void gs_commit_feed_init(struct gs_commit_feed *feed);
void gs_commit_feed_destroy(struct gs_commit_feed *feed);

/* Copies a commit that the event loop is about to store. */
void gs_commit_feed_hold(struct gs_commit_feed *feed, const struct gs_fed_commit *commit);
/* Reports that the commit passed to gs_commit_feed_hold is durable. */
void gs_commit_feed_stored(struct gs_commit_feed *feed);
/* Discards the queued commits, and signals the consumer to read the store instead. Call it when the log changes other
 * than by an append. */
void gs_commit_feed_interrupt(struct gs_commit_feed *feed);

/* Removes the records up to `position` from the window, including those that are being stored. It does not affect
 * commits that are held later. Any thread may call it, and `feed` may be NULL. */
void gs_commit_feed_forget(struct gs_commit_feed *feed, uint64_t position);
/* Empties the feed at the end of a core, because the next one may have a different log. */
void gs_commit_feed_reset(struct gs_commit_feed *feed);
/* Looks up the record at `position` in the window. Unless `origin` is NULL, it instead searches for the record with
 * that origin's event `seq`, beginning near `position`. After a success, the caller releases `ret_record->commit`. */
bool gs_commit_feed_find(struct gs_commit_feed *feed, uint64_t position, const gs_origin *origin, uint64_t seq,
                         struct gs_fed_record *ret_record);

/* Removes and returns the queued commits, oldest first; the caller frees them. Sets `*ret_interrupted` if commits may
 * be missing before the returned ones. The consumer's thread calls this, and its first call enables the queue. */
struct gs_fed_commit *gs_commit_feed_take(struct gs_commit_feed *feed, bool *ret_interrupted);
/* Discards the queued commits, and stops queuing new ones until the next gs_commit_feed_take. */
void gs_commit_feed_stop(struct gs_commit_feed *feed);
void gs_fed_commits_free(struct gs_fed_commit *first);

#endif
