#include "node/runtime/gateway/news.h"

#include "node/model/readers.h"
#include "node/runtime/gateway/commit_feed.h"

#include <stdatomic.h>
#include <stdlib.h>

struct gs_news {
    pthread_mutex_t lock;
    struct gs_signal signal;
    void (*heard)(void *context);
    void *context;
    struct gs_buffer names;
    bool lost;
    struct gs_buffer reader_changes;
    struct gs_commit_feed commits;
    _Atomic uint64_t strike_epoch;
};

struct gs_news *gs_news_new(void) {
    struct gs_news *news = calloc(1, sizeof *news);
    if (news != NULL) {
        pthread_mutex_init(&news->lock, NULL);
        gs_commit_feed_init(&news->commits);
        gs_signal_init(&news->signal);
    }
    return news;
}

void gs_news_free(struct gs_news *news) {
    if (news != NULL) {
        pthread_mutex_destroy(&news->lock);
        gs_commit_feed_destroy(&news->commits);
        gs_signal_destroy(&news->signal);
        gs_buffer_close(&news->names);
        gs_buffer_close(&news->reader_changes);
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
    pthread_mutex_lock(&news->lock);
    struct gs_buffer old = *ret_names;
    *ret_names = news->names;
    old.length = 0;
    old.failed = 0;
    bool lost = news->lost || ret_names->failed != 0;
    news->names = old;
    news->lost = false;
    pthread_mutex_unlock(&news->lock);
    return lost;
}

void gs_news_add_reader_changes(struct gs_news *news, const struct gs_buffer *changes) {
    if (changes->length == 0 && changes->failed == 0) {
        return;
    }
    struct gs_buffer *all = &news->reader_changes;
    pthread_mutex_lock(&news->lock);
    if (news->heard != NULL && (changes->failed != 0 || all->length + changes->length > GS_READER_CHANGES_BYTES_MAX)) {
        gs_buffer_close(all);
        all->failed = GS_ETOOBIG;
    } else if (news->heard != NULL) {
        gs_buffer_append(all, changes->bytes, changes->length);
    }
    pthread_mutex_unlock(&news->lock);
}

struct gs_buffer gs_news_take_reader_changes(struct gs_news *news) {
    pthread_mutex_lock(&news->lock);
    const struct gs_buffer changes = news->reader_changes;
    news->reader_changes = (struct gs_buffer){0};
    pthread_mutex_unlock(&news->lock);
    return changes;
}
