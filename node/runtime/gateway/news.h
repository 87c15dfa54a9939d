/* Change notifications, for threads that wait for changes.
 *
 * The loop sends a notification once a change can be read. It has no content, because the log describes the change.
 * Volatile aggregates are not in the log, so their names are collected while a listener is registered. Above a size
 * limit, the listener only receives a flag that names are missing.
 *
 * Any thread may watch the signal. The loop calls the single listener directly, so the listener must only wake its own
 * thread. */
#ifndef GS_NODE_SERVE_NEWS_H
#define GS_NODE_SERVE_NEWS_H

#include "node/model/access_loss.h"
#include "node/runtime/gateway/signal.h"

#include <globalstate/memory.h>

#include <sys/queue.h>

struct gs_commit_feed;
struct gs_followed;
struct gs_news;

enum { GS_NEWS_NAMES_BYTES_MAX = 4 * 1024 * 1024 };

/* gs_news_free accepts NULL. */
struct gs_news *gs_news_new(void);
void gs_news_free(struct gs_news *news);

/* Sends a change notification. Only the loop calls this function. */
void gs_news_tell(struct gs_news *news);
/* Records a change of the volatile aggregate "type/id". Call it before the corresponding gs_news_tell. */
void gs_news_name(struct gs_news *news, struct gs_slice key);
/* Ends all current and future waits for change notifications, by closing their signal. */
void gs_news_shut(struct gs_news *news);

/* Returns the number of notifications so far. */
uint64_t gs_news_count(struct gs_news *news);
/* Returns the borrowed signal that counts the notifications. gs_news_shut closes it. */
struct gs_signal *gs_news_signal(struct gs_news *news);

/* Returns the borrowed set of aggregates whose views are published with each change (followed.h). */
struct gs_followed *gs_news_followed(struct gs_news *news);

/* Publishes gs_core_strike_epoch to other threads. That number changes when a `strike` operation removes a member from
 * a leaderboard, which can outdate cached seasons. The event loop sets it before it acknowledges the commit. */
void gs_news_set_strike_epoch(struct gs_news *news, uint64_t epoch);
uint64_t gs_news_strike_epoch(struct gs_news *news);

/* Returns the queue that passes copies of stored commits to live streams (commit_feed.h). The result is borrowed. */
struct gs_commit_feed *gs_news_commits(struct gs_news *news);

/* Sets the listener, or removes it if the callback is NULL. The previous listener is not called afterward. */
void gs_news_listen(struct gs_news *news, void (*heard)(void *context), void *context);
/* Replaces `ret_names` with the names ("type/id") of the volatile aggregates that have changed since the last call,
 * each followed by a NUL. Returns true if some names were dropped. */
bool gs_news_take_names(struct gs_news *news, struct gs_buffer *ret_names);

/* Records changes of read permissions (node/model/readers.h). The loop calls it before any later change can be read. */
void gs_news_add_reader_changes(struct gs_news *news, const struct gs_buffer *changes);
/* Returns the changes of read permissions since the last call, in a buffer that the caller closes. The buffer's
 * `failed` is set if some changes are missing. */
struct gs_buffer gs_news_take_reader_changes(struct gs_news *news);
/* Returns the number (see gs_news_count) of the change notification that follows the last write by which a player lost
 * read access to a volatile aggregate. Returns 0 if there was no such write. */
uint64_t gs_news_volatile_loss_count(struct gs_news *news);

/* The reported changes of one player's read access to one aggregate. */
struct gs_loss_record {
    bool is_lost; /* a write has revoked the player's read access; `loss` describes the first such write */
    struct gs_access_loss loss;
    uint64_t rule_changes;   /* how often the type's access rules have changed; a gap in the reports adds 2 */
    uint64_t schema_version; /* the schema's version after the last change of its access rules */
};

/* Tracks whether one player loses read access to one aggregate. It serves streams that do not receive their
 * notifications through gs_news_listen. */
struct gs_loss_watch {
    struct gs_slice type, id, player; /* borrowed; `player` is the player id. The other members start at zero. */
    struct gs_loss_record record;
    LIST_ENTRY(gs_loss_watch) of_player;
};

/* Starts recording changes of the player's read access in `watch`, which is borrowed until gs_news_unwatch_loss. Any
 * thread may start, read or end a watch. */
void gs_news_watch_loss(struct gs_news *news, struct gs_loss_watch *watch);
void gs_news_unwatch_loss(struct gs_news *news, struct gs_loss_watch *watch);
/* Returns a copy of what the watch has recorded about the player's read access. The copy's `loss.state` is borrowed
 * from the watch. */
struct gs_loss_record gs_news_read_watch(struct gs_news *news, const struct gs_loss_watch *watch);

#endif
