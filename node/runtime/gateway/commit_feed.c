#include "node/runtime/gateway/commit_feed.h"

#include <stdlib.h>
#include <string.h>

void gs_fed_commits_free(struct gs_fed_commit *first) {
    while (first != NULL) {
        struct gs_fed_commit *next = first->next;
        free(first);
        first = next;
    }
}

void gs_commit_feed_init(struct gs_commit_feed *feed) {
    *feed = (struct gs_commit_feed){0};
    pthread_mutex_init(&feed->lock, NULL);
}

void gs_commit_feed_destroy(struct gs_commit_feed *feed) {
    free(feed->in_flight);
    gs_fed_commits_free(feed->first);
    pthread_mutex_destroy(&feed->lock);
}

static size_t size_of(const struct gs_fed_commit *commit) {
    return sizeof *commit + commit->records.length + commit->priors.length;
}

static struct gs_slice copy_to(uint8_t *place, struct gs_slice bytes) {
    if (bytes.length > 0) {
        memcpy(place, bytes.bytes, bytes.length);
    }
    return gs_slice_make(place, bytes.length);
}

void gs_commit_feed_hold(struct gs_commit_feed *feed, const struct gs_fed_commit *commit) {
    const bool is_wanted = commit != NULL && feed->has_consumer && size_of(commit) <= GS_COMMIT_FEED_BYTES_MAX;
    struct gs_fed_commit *copy = is_wanted ? malloc(size_of(commit)) : NULL;
    if (copy != NULL) {
        uint8_t *bytes = (uint8_t *)(copy + 1);
        *copy = (struct gs_fed_commit){.position = commit->position,
                                       .count = commit->count,
                                       .records = copy_to(bytes, commit->records),
                                       .priors = copy_to(bytes + commit->records.length, commit->priors)};
    }
    free(feed->in_flight);
    feed->in_flight = copy;
}

/* Empties the queue, and swaps its flag with `*interrupted`. */
static struct gs_fed_commit *exchange(struct gs_commit_feed *feed, bool *interrupted) {
    pthread_mutex_lock(&feed->lock);
    struct gs_fed_commit *first = feed->first;
    const bool was_interrupted = feed->interrupted;
    feed->first = feed->last = NULL;
    feed->bytes = 0;
    feed->interrupted = *interrupted;
    pthread_mutex_unlock(&feed->lock);
    *interrupted = was_interrupted;
    return first;
}

void gs_commit_feed_interrupt(struct gs_commit_feed *feed) {
    bool interrupted = true;
    gs_fed_commits_free(exchange(feed, &interrupted));
}

static bool enqueue(struct gs_commit_feed *feed, struct gs_fed_commit *commit) {
    pthread_mutex_lock(&feed->lock);
    const bool fits = feed->bytes + size_of(commit) <= GS_COMMIT_FEED_BYTES_MAX;
    if (fits) {
        *(feed->last != NULL ? &feed->last->next : &feed->first) = commit;
        feed->last = commit;
        feed->bytes += size_of(commit);
    }
    pthread_mutex_unlock(&feed->lock);
    return fits;
}

void gs_commit_feed_stored(struct gs_commit_feed *feed) {
    if (feed->in_flight == NULL || !enqueue(feed, feed->in_flight)) {
        free(feed->in_flight);
        gs_commit_feed_interrupt(feed);
    }
    feed->in_flight = NULL;
}

struct gs_fed_commit *gs_commit_feed_take(struct gs_commit_feed *feed, bool *ret_interrupted) {
    feed->has_consumer = true;
    *ret_interrupted = false;
    return exchange(feed, ret_interrupted);
}

void gs_commit_feed_stop(struct gs_commit_feed *feed) {
    feed->has_consumer = false;
    gs_commit_feed_interrupt(feed);
}
