/* Supplies events to the analytics (insight.h): new events as they are stored, and older ones from the log after
 * startup.
 *
 * The node's event loop only queues a reference to each stored commit of the commit feed. gs_insight_feed_lock
 * drains the queue, so a response includes everything that was stored before the request. A background job also calls
 * it periodically.
 *
 * Each event counts once, because the feed tracks the last counted event of each origin. Events from before startup, or
 * that did not fit into the queue, are recorded as gaps and read from the log in the background
 * (node/runtime/jobs/insight_keeper.h). The statistics are not persisted: a week of log is read in seconds, and a
 * stored copy could become damaged or stale, or need a migration. */
#ifndef GS_NODE_INSIGHT_FEED_H
#define GS_NODE_INSIGHT_FEED_H

#include "gossip/vector.h"
#include "node/insight/insight.h"
#include "node/model/fed_commit.h"

struct gs_insight_feed;

enum {
    GS_FEED_BYTES_MAX = 32 * 1024 * 1024, /* The size limit of the queued records. */
    /* The limit on ranges of missed events that wait to be read from the log. Further ranges remain uncounted. */
    GS_FEED_GAPS_MAX = 1024,
    GS_FEED_NAME_SIZE = 72
};

/* Creates the analytics and their event queue. Copies `region`, the local region's name. Returns NULL when out of
 * memory. */
struct gs_insight_feed *gs_insight_feed_new(const char *region, struct gs_shard shard);
/* Frees the feed and its analytics. NULL is allowed. */
void gs_insight_feed_free(struct gs_insight_feed *feed);

/* Registers the region name of an origin, ignoring any suffix from '~' on. This function never waits for an analytics
 * query, so the node's event loop can call it. That also holds for gs_insight_feed_start and _stored. */
void gs_insight_feed_name(struct gs_insight_feed *feed, const gs_origin *origin, const char *name);
/* Reports that the node's core has started, and that the log holds the events in `stored`. Those that the analytics
 * have not counted are read from the log later. If the log lacks a counted event, the analytics begin anew. */
void gs_insight_feed_start(struct gs_insight_feed *feed, const struct gs_vector *stored, uint64_t now_ms);
/* Reports the result of a commit, and retains the commit if it succeeded. `commit` is NULL if there is no copy. */
void gs_insight_feed_stored(struct gs_insight_feed *feed, struct gs_fed_commit *commit, int error, uint64_t now_ms);

/* Counts all queued events, and returns the analytics, which stay locked until gs_insight_feed_unlock. Any thread may
 * call it. */
struct gs_insight *gs_insight_feed_lock(struct gs_insight_feed *feed);
void gs_insight_feed_unlock(struct gs_insight_feed *feed);
/* Returns the number of anomalies in this region's live writes since the feed started. None are counted while the log
 * is being read, because the baselines are incomplete. It does not block, and any thread may call it. */
uint64_t gs_insight_feed_alarms(const struct gs_insight_feed *feed);
/* Returns a pointer to the number of the last conflict ledger entry that the analytics have counted. Use it only
 * between gs_insight_feed_lock and gs_insight_feed_unlock. */
uint64_t *gs_insight_feed_conflict(struct gs_insight_feed *feed);

/* Sets and returns the monotonic time before which missed events are not read from the log. Any thread may call them.
 */
void gs_insight_feed_postpone(struct gs_insight_feed *feed, uint64_t mono_ms);
uint64_t gs_insight_feed_postponed_until(const struct gs_insight_feed *feed);
/* Returns true if the analytics have missed events, which must be read from the log. None of them is older than
 * `*ret_since_ms`. */
bool gs_insight_feed_lacks(struct gs_insight_feed *feed, uint64_t *ret_since_ms);
/* Adds the events of an encoded log record to the analytics, if they are among the missed events that
 * gs_insight_feed_lacks reported. On an error such as GS_ENOMEM or GS_EFORMAT, the record is skipped. */
int gs_insight_feed_fill(struct gs_insight_feed *feed, struct gs_slice record);
/* Marks the missed events that gs_insight_feed_lacks reported as counted. The caller has supplied the log's records
 * from `since_ms` on, or all of them if `since_ms` is 0. */
void gs_insight_feed_filled(struct gs_insight_feed *feed, uint64_t since_ms);

#endif
