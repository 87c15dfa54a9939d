#include "node/runtime/gateway/news.h"

#include "node/model/readers.h"
#include "node/runtime/gateway/followed.h"
#include "node/store/commit_feed.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { WATCH_LISTS = 1024 };

LIST_HEAD(watch_list, gs_loss_watch);

struct gs_news {
    pthread_mutex_t lock;
    struct gs_signal signal;
    void (*heard)(void *context);
    void *context;
    struct gs_buffer names;
    bool lost;
    atomic_bool has_names; /* the loop wakes the hub with the lock held, so the hub would wait for it at once */
    struct gs_followed *followed;
    struct gs_buffer reader_changes;
    atomic_bool has_reader_changes; /* the hub asks for each message, and must not delay the loop by taking the lock */
    _Atomic uint64_t volatile_loss_count;
    struct watch_list watches[WATCH_LISTS];
    struct gs_commit_feed commits;
    _Atomic uint64_t strike_epoch;
};

struct gs_news *gs_news_new(void) {
    struct gs_news *news = calloc(1, sizeof *news);
    news->followed = gs_followed_new();
    pthread_mutex_init(&news->lock, NULL);
    gs_commit_feed_init(&news->commits);
    gs_signal_init(&news->signal);
    return news;
}

void gs_news_free(struct gs_news *news) {
    if (news != NULL) {
        pthread_mutex_destroy(&news->lock);
        gs_commit_feed_destroy(&news->commits);
        gs_signal_destroy(&news->signal);
        gs_buffer_close(&news->names);
        gs_buffer_close(&news->reader_changes);
        gs_followed_free(news->followed);
        free(news);
    }
}

void gs_news_set_strike_epoch(struct gs_news *news, uint64_t epoch) {
    atomic_store(&news->strike_epoch, epoch);
}

uint64_t gs_news_strike_epoch(struct gs_news *news) {
    return atomic_load(&news->strike_epoch);
}

void gs_news_tell(struct gs_news *news) {
    pthread_mutex_lock(&news->lock);
    gs_signal_raise(&news->signal);
    if (news->heard != NULL) {
        news->heard(news->context);
    }
    pthread_mutex_unlock(&news->lock);
}

void gs_news_name(struct gs_news *news, struct gs_slice key) {
    pthread_mutex_lock(&news->lock);
    atomic_store(&news->has_names, true);
    if (news->heard != NULL && news->names.length + key.length < GS_NEWS_NAMES_BYTES_MAX) {
        gs_buffer_append(&news->names, key.bytes, key.length);
        gs_buffer_byte(&news->names, 0);
    } else if (news->heard != NULL) {
        news->lost = true;
    }
    pthread_mutex_unlock(&news->lock);
}

void gs_news_shut(struct gs_news *news) {
    gs_signal_close(&news->signal);
}

struct gs_followed *gs_news_followed(struct gs_news *news) {
    return news->followed;
}

struct gs_signal *gs_news_signal(struct gs_news *news) {
    return &news->signal;
}

struct gs_commit_feed *gs_news_commits(struct gs_news *news) {
    return &news->commits;
}

uint64_t gs_news_count(struct gs_news *news) {
    return gs_signal_count(&news->signal);
}

void gs_news_listen(struct gs_news *news, void (*heard)(void *context), void *context) {
    pthread_mutex_lock(&news->lock);
    news->heard = heard;
    news->context = context;
    gs_buffer_close(&news->names);
    pthread_mutex_unlock(&news->lock);
}

bool gs_news_take_names(struct gs_news *news, struct gs_buffer *ret_names) {
    if (!atomic_load(&news->has_names)) {
        ret_names->length = 0;
        return false;
    }
    pthread_mutex_lock(&news->lock);
    atomic_store(&news->has_names, false);
    struct gs_buffer old = *ret_names;
    *ret_names = news->names;
    old.length = 0;
    bool lost = news->lost;
    news->names = old;
    news->lost = false;
    pthread_mutex_unlock(&news->lock);
    return lost;
}

static struct watch_list *watches_of(struct gs_news *news, struct gs_slice player) {
    size_t hash = 0;
    for (size_t i = 0; i < player.length; i++) {
        hash = (hash * 31) + player.bytes[i];
    }
    return &news->watches[hash % WATCH_LISTS];
}

void gs_news_watch_loss(struct gs_news *news, struct gs_loss_watch *watch) {
    struct watch_list *list = watches_of(news, watch->player);
    pthread_mutex_lock(&news->lock);
    LIST_INSERT_HEAD(list, watch, of_player);
    pthread_mutex_unlock(&news->lock);
}

void gs_news_unwatch_loss(struct gs_news *news, struct gs_loss_watch *watch) {
    pthread_mutex_lock(&news->lock);
    LIST_REMOVE(watch, of_player);
    pthread_mutex_unlock(&news->lock);
    gs_view_release(watch->record.loss.state);
}

struct gs_loss_record gs_news_read_watch(struct gs_news *news, const struct gs_loss_watch *watch) {
    pthread_mutex_lock(&news->lock);
    const struct gs_loss_record record = watch->record;
    pthread_mutex_unlock(&news->lock);
    return record;
}

/* `change` is NULL if reports are missing. */
static void record_rule_change(struct gs_news *news, const struct gs_reader_change *change) {
    for (size_t i = 0; i < WATCH_LISTS; i++) {
        for (struct gs_loss_watch *watch = LIST_FIRST(&news->watches[i]); watch != NULL;
             watch = LIST_NEXT(watch, of_player)) {
            if (change == NULL) {
                watch->record.rule_changes += 2;
            } else if (gs_slice_compare(watch->type, change->type) == 0) {
                watch->record.rule_changes++;
                watch->record.schema_version = change->version;
            }
        }
    }
}

static void record_loss(struct gs_news *news, const struct gs_reader_change *change) {
    for (struct gs_loss_watch *watch = LIST_FIRST(watches_of(news, change->player)); watch != NULL;
         watch = LIST_NEXT(watch, of_player)) {
        if (gs_slice_compare(watch->player, change->player) != 0 || gs_slice_compare(watch->id, change->id) != 0 ||
            gs_slice_compare(watch->type, change->type) != 0) {
            continue;
        }
        if (!watch->record.is_lost && change->is_loss) {
            watch->record.loss = gs_access_loss_from(change);
            watch->record.is_lost = true;
        } else if (gs_access_loss_is_outdated(&watch->record.loss, change)) {
            watch->record.loss.version = 0;
        }
    }
}

void gs_news_add_reader_changes(struct gs_news *news, const struct gs_buffer *changes) {
    if (changes->length == 0 && changes->failed == 0) {
        return;
    }
    struct gs_buffer *all = &news->reader_changes;
    struct gs_reader_change change = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, changes->bytes, changes->length);
    pthread_mutex_lock(&news->lock);
    atomic_store(&news->has_reader_changes, true);
    while (gs_reader_change_read(&reader, &change)) {
        (change.id.length > 0 ? record_loss : record_rule_change)(news, &change);
        if (change.is_loss && change.is_volatile) {
            atomic_store(&news->volatile_loss_count, gs_news_count(news) + 1);
        }
        if (news->heard != NULL && all->failed == 0) {
            gs_reader_change_write(&change, all);
        }
    }
    if (changes->failed != 0) {
        record_rule_change(news, NULL);
    }
    if (news->heard != NULL && (changes->failed != 0 || all->failed != 0)) {
        gs_buffer_close(all);
        all->failed = GS_ETOOBIG;
    }
    pthread_mutex_unlock(&news->lock);
}

uint64_t gs_news_volatile_loss_count(struct gs_news *news) {
    return atomic_load(&news->volatile_loss_count);
}

struct gs_buffer gs_news_take_reader_changes(struct gs_news *news) {
    if (!atomic_load(&news->has_reader_changes)) {
        return (struct gs_buffer){0};
    }
    pthread_mutex_lock(&news->lock);
    atomic_store(&news->has_reader_changes, false);
    const struct gs_buffer changes = news->reader_changes;
    news->reader_changes = (struct gs_buffer){0};
    pthread_mutex_unlock(&news->lock);
    return changes;
}
