#include "node/runtime/gateway/news.h"

#include "node/base/clock.h"

#include <errno.h>
#include <stdlib.h>

struct gs_news {
    pthread_mutex_t lock;
    pthread_cond_t told;
    struct gs_signal signal; /* its count equals `count` whenever `lock` is free */
    uint64_t count;
    uint32_t waiting;
    bool shut;
    void (*heard)(void *context);
    void *context;
    struct gs_buffer names;
    bool lost;
};

struct gs_news *gs_news_new(void) {
    struct gs_news *news = calloc(1, sizeof *news);
    if (news != NULL) {
        pthread_mutex_init(&news->lock, NULL);
        gs_mono_cond_init(&news->told);
        gs_signal_init(&news->signal);
    }
    return news;
}

void gs_news_free(struct gs_news *news) {
    if (news != NULL) {
        pthread_cond_destroy(&news->told);
        pthread_mutex_destroy(&news->lock);
        gs_signal_destroy(&news->signal);
        gs_buffer_close(&news->names);
        free(news);
    }
}

void gs_news_tell(struct gs_news *news) {
    pthread_mutex_lock(&news->lock);
    news->count++;
    gs_signal_raise(&news->signal);
    if (news->waiting > 0) {
        pthread_cond_broadcast(&news->told);
    }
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
    pthread_mutex_lock(&news->lock);
    news->shut = true;
    gs_signal_close(&news->signal);
    pthread_cond_broadcast(&news->told);
    pthread_mutex_unlock(&news->lock);
}

bool gs_news_is_shut(struct gs_news *news) {
    pthread_mutex_lock(&news->lock);
    bool shut = news->shut;
    pthread_mutex_unlock(&news->lock);
    return shut;
}

struct gs_signal *gs_news_signal(struct gs_news *news) {
    return &news->signal;
}

uint64_t gs_news_count(struct gs_news *news) {
    pthread_mutex_lock(&news->lock);
    uint64_t count = news->count;
    pthread_mutex_unlock(&news->lock);
    return count;
}

bool gs_news_await(struct gs_news *news, uint64_t seen, uint32_t wait_ms) {
    struct timespec until = gs_mono_after(wait_ms);
    int error = 0;
    pthread_mutex_lock(&news->lock);
    news->waiting++;
    while (news->count == seen && !news->shut && error != ETIMEDOUT) {
        error = pthread_cond_timedwait(&news->told, &news->lock, &until);
    }
    news->waiting--;
    bool told = news->count != seen && !news->shut;
    pthread_mutex_unlock(&news->lock);
    return told;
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
