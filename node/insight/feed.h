/* How events come into an insight: from the loop as they are stored, and from the log after a start.
 *
 * The loop copies the records of a commit and, once they are stored, puts them into a queue: that is all that a write
 * waits for. Whoever looks (gs_insight_feed_look) reads what is queued first, so an answer has everything that was
 * stored before it was asked for; a background job also calls it periodically.
 *
 * Each event counts once: of every origin it is known up to which event it was counted. What is missing in between —
 * what a start has found in the log, and what the queue had no room for — is remembered by its numbers and read from
 * the log in the background (node/runtime/jobs/insight_keeper.h). The sketches themselves are not kept over a restart:
 * the log has all that they are made of, so there is no second truth that could be damaged, go stale, or need another
 * form in the next release; and a week of it is read in seconds. */
#ifndef GS_NODE_INSIGHT_FEED_H
#define GS_NODE_INSIGHT_FEED_H

#include "gossip/vector.h"
#include "node/insight/insight.h"

struct gs_insight_feed;

enum {
    GS_FEED_BYTES_MAX = 32 * 1024 * 1024, /* records in the queue */
    GS_FEED_GAPS_MAX = 1024,              /* runs of events that are missing; with more, some stay out */
    GS_FEED_NAME_SIZE = 72
};

/* `region`: ours, copied. NULL when out of memory. */
struct gs_insight_feed *gs_insight_feed_new(const char *region);
/* NULL is allowed. */
void gs_insight_feed_free(struct gs_insight_feed *feed);

/* For the loop; none of these waits for who looks. A name for an origin that may write events from now on: its region,
 * and what comes behind a '~' is passed over. */
void gs_insight_feed_name(struct gs_insight_feed *feed, const gs_origin *origin, const char *name);
/* How many of them there are. */
uint32_t gs_insight_feed_names(struct gs_insight_feed *feed);
/* A core begins with what is stored. */
void gs_insight_feed_start(struct gs_insight_feed *feed, const struct gs_vector *stored, uint64_t now_ms);
/* The records of a commit that is about to be stored: copied; and what became of them: 0 or GS_E…. */
void gs_insight_feed_hold(struct gs_insight_feed *feed, struct gs_slice records);
void gs_insight_feed_stored(struct gs_insight_feed *feed, int error, uint64_t now_ms);

/* Any thread: reads the queue and locks the insight until gs_insight_feed_end. */
struct gs_insight *gs_insight_feed_look(struct gs_insight_feed *feed);
void gs_insight_feed_end(struct gs_insight_feed *feed);
/* What was odd in this region as it was written, each once, since the feed began; any thread, waits for nobody. Nothing
 * while the log is still being read: what is usual is not known before. */
uint64_t gs_insight_feed_alarms(const struct gs_insight_feed *feed);
/* Number of the last conflict that was counted; while looking. */
uint64_t *gs_insight_feed_conflict(struct gs_insight_feed *feed);

/* For who reads the log: is anything missing? `ret_since_ms`: nothing that is older. */
bool gs_insight_feed_lacks(struct gs_insight_feed *feed, uint64_t *ret_since_ms);
/* A record of the log, encoded: what is missing of it is counted. GS_ENOMEM, GS_EFORMAT …: it is passed over. */
int gs_insight_feed_fill(struct gs_insight_feed *feed, struct gs_slice record);
/* Everything that gs_insight_feed_lacks has said is read, back to `since_ms`; 0: the log has no older events. */
void gs_insight_feed_filled(struct gs_insight_feed *feed, uint64_t since_ms);

#endif
