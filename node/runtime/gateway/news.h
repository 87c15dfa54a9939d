/* News: that something has changed, for those who wait for changes.
 *
 * The loop tells, after the change can be read. Followers hear no more than that: what has changed is in the log. Only
 * volatile aggregates, of which the log knows nothing, are named; as long as somebody listens, and up to a bound, past
 * which the listener hears that names are missing.
 *
 * Any thread may watch the signal. One listener is called at once, by the loop: it must only nudge its own thread. */
#ifndef GS_NODE_SERVE_NEWS_H
#define GS_NODE_SERVE_NEWS_H

#include "node/model/access_loss.h"
#include "node/runtime/gateway/signal.h"

#include <globalstate/memory.h>

#include <sys/queue.h>

struct gs_commit_feed;
struct gs_news;

enum { GS_NEWS_NAMES_BYTES_MAX = 4 * 1024 * 1024 };

/* NULL when out of memory; NULL may be freed. */
struct gs_news *gs_news_new(void);
void gs_news_free(struct gs_news *news);

/* The loop's. */
void gs_news_tell(struct gs_news *news);
/* The volatile aggregate "type/id" has changed; before the gs_news_tell that goes with it. */
void gs_news_name(struct gs_news *news, struct gs_slice key);
/* Nobody waits any longer. */
void gs_news_shut(struct gs_news *news);

/* How often something was told. */
uint64_t gs_news_count(struct gs_news *news);
/* A signal with that count, closed by gs_news_shut. Borrowed. */
struct gs_signal *gs_news_signal(struct gs_news *news);

/* gs_core_strike_epoch. The loop sets it before it acknowledges the commit. */
void gs_news_set_strike_epoch(struct gs_news *news, uint64_t epoch);
uint64_t gs_news_strike_epoch(struct gs_news *news);

/* The commits behind the notifications (commit_feed.h). Borrowed. */
struct gs_commit_feed *gs_news_commits(struct gs_news *news);

/* NULL: nobody listens any more; afterwards the one before is not called. */
void gs_news_listen(struct gs_news *news, void (*heard)(void *context), void *context);
/* Hands over the names since the last time, each with a NUL after it, in place of what `ret_names` held. True: there
 * were more than are kept. */
bool gs_news_take_names(struct gs_news *news, struct gs_buffer *ret_names);

/* The loop's: changes of who may read what (node/model/readers.h), before anything that follows them can be read. */
void gs_news_add_reader_changes(struct gs_news *news, const struct gs_buffer *changes);
/* Hands over the changes since the last call; the caller closes the buffer. Its `failed` is set if some are missing. */
struct gs_buffer gs_news_take_reader_changes(struct gs_news *news);
/* The gs_news_count from which all changes up to the last reported loss of a volatile aggregate have been told. */
uint64_t gs_news_volatile_loss_count(struct gs_news *news);

/* What has been reported about one player and one aggregate. */
struct gs_loss_record {
    bool is_lost; /* a write has removed the player; `loss` describes the first */
    struct gs_access_loss loss;
    uint64_t rule_changes;   /* of the type; missing reports count as several */
    uint64_t schema_version; /* of the last of them */
};

/* Keeps that record for a stream that does not use the listener. */
struct gs_loss_watch {
    struct gs_slice type, id, player; /* borrowed; `player` is the player id. The other members start at zero. */
    struct gs_loss_record record;
    LIST_ENTRY(gs_loss_watch) of_player;
};

/* Any thread may call these three. The watch is borrowed until gs_news_unwatch_loss. */
void gs_news_watch_loss(struct gs_news *news, struct gs_loss_watch *watch);
void gs_news_unwatch_loss(struct gs_news *news, struct gs_loss_watch *watch);
/* A copy of the record. Its state is borrowed from the watch. */
struct gs_loss_record gs_news_read_watch(struct gs_news *news, const struct gs_loss_watch *watch);

#endif
