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
struct gs_news;

enum { GS_NEWS_NAMES_BYTES_MAX = 4 * 1024 * 1024 };

/* Returns NULL when out of memory; NULL may be freed. */
struct gs_news *gs_news_new(void);
void gs_news_free(struct gs_news *news);

/* Sends a change notification. Only the loop calls this function. */
void gs_news_tell(struct gs_news *news);
/* Records a change of the volatile aggregate "type/id". Call it before the corresponding gs_news_tell. */
void gs_news_name(struct gs_news *news, struct gs_slice key);
/* Closes the signal, which ends all waits. */
void gs_news_shut(struct gs_news *news);

/* Returns the number of notifications so far. */
uint64_t gs_news_count(struct gs_news *news);
/* Returns the borrowed signal that counts the notifications. gs_news_shut closes it. */
struct gs_signal *gs_news_signal(struct gs_news *news);

/* Publishes the value of gs_core_strike_epoch. The loop sets it before it acknowledges the commit. */
void gs_news_set_strike_epoch(struct gs_news *news, uint64_t epoch);
uint64_t gs_news_strike_epoch(struct gs_news *news);

/* The commits behind the notifications (commit_feed.h). The result is borrowed. */
struct gs_commit_feed *gs_news_commits(struct gs_news *news);

/* Sets the listener, or removes it if the callback is NULL. The previous listener is not called afterward. */
void gs_news_listen(struct gs_news *news, void (*heard)(void *context), void *context);
/* Replaces `ret_names` with the names recorded since the last call, each followed by a NUL. Returns true if some names
 * were dropped. */
bool gs_news_take_names(struct gs_news *news, struct gs_buffer *ret_names);

/* Records changes of read permissions (node/model/readers.h). The loop calls it before any later change can be read. */
void gs_news_add_reader_changes(struct gs_news *news, const struct gs_buffer *changes);
/* Hands over the changes since the last call; the caller closes the buffer. Its `failed` is set if some are missing. */
struct gs_buffer gs_news_take_reader_changes(struct gs_news *news);
/* Returns the notification count that covers all changes up to the last reported loss of access to a volatile
 * aggregate. */
uint64_t gs_news_volatile_loss_count(struct gs_news *news);

/* The reported changes of one player's read access to one aggregate. */
struct gs_loss_record {
    bool is_lost; /* a write has removed the player; `loss` describes the first */
    struct gs_access_loss loss;
    uint64_t rule_changes;   /* the number of changes of the type's rules; missing reports count as several */
    uint64_t schema_version; /* the schema's version after the last such change */
};

/* Maintains a gs_loss_record for a stream that does not use the listener. */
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
