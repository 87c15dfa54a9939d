#include "node/store/commit_feed.h"

#include "node/store/cache_budget.h"

#include <string.h>

enum { COMMIT_BYTES_MAX = 32 * 1024 * 1024 /* the analytics also take commits that are too large for the window */ };

uint32_t gs_commit_feed_backlog_windows(void) {
    const size_t windows = gs_cache_budget_share(COMMIT_BYTES_MAX) / GS_COMMIT_FEED_BYTES_MAX;
    return windows > 1 ? (uint32_t)windows : 1;
}

void gs_fed_commits_free(struct gs_fed_commit *first) {
    while (first != NULL) {
        struct gs_fed_commit *next = first->next;
        gs_fed_commit_release(first);
        first = next;
    }
}

void gs_commit_feed_init(struct gs_commit_feed *feed) {
    memset(feed, 0, sizeof *feed);
    pthread_mutex_init(&feed->lock, NULL);
}

void gs_commit_feed_destroy(struct gs_commit_feed *feed) {
    gs_commit_feed_reset(feed);
    pthread_mutex_destroy(&feed->lock);
}

void gs_commit_feed_hold(struct gs_commit_feed *feed, const struct gs_fed_commit *commit) {
    gs_fed_commit_release(feed->in_flight);
    feed->in_flight = gs_fed_commit_bytes(commit) <= COMMIT_BYTES_MAX ? gs_fed_commit_copy(commit) : NULL;
    feed->held_position = commit->position + commit->count - 1;
}

static struct gs_fed_record *record_at(struct gs_commit_feed *feed, uint64_t position) {
    return &feed->window.records[position % GS_COMMIT_FEED_RECORDS_MAX];
}

static void evict_up_to(struct gs_commit_feed *feed, uint64_t position) {
    for (; feed->window.count > 0 && feed->window.after < position; feed->window.count--) {
        struct gs_fed_commit *commit = record_at(feed, ++feed->window.after)->commit;
        feed->window.bytes -= gs_fed_commit_bytes(commit) / commit->count;
        gs_fed_commit_release(commit);
    }
    feed->window.after = position > feed->window.after ? position : feed->window.after;
}

static void add_to_window(struct gs_commit_feed *feed, struct gs_fed_commit *commit) {
    const size_t share = gs_fed_commit_bytes(commit) / commit->count;
    struct gs_reader reader;
    struct gs_record record;
    struct gs_batch_head head;
    gs_reader_init(&reader, commit->records.bytes, commit->records.length);
    reader.nodes_left = UINT32_MAX;
    for (const uint8_t *start = reader.at; reader.at < reader.end && gs_record_read(&reader, &record) == 0 &&
                                           gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0;
         start = reader.at) {
        while (feed->window.count == GS_COMMIT_FEED_RECORDS_MAX ||
               feed->window.bytes + share > GS_COMMIT_FEED_BYTES_MAX) {
            evict_up_to(feed, feed->window.after + 1);
        }
        const uint64_t position = feed->window.after + ++feed->window.count;
        const struct gs_slice bytes = gs_slice_make(start, (size_t)(reader.at - start));
        *record_at(feed, position) = (struct gs_fed_record){
            {position, head.origin, head.first_seq, gs_batch_last_seq(&head), bytes}, gs_fed_commit_retain(commit)};
        feed->window.bytes += share;
    }
}

void gs_commit_feed_forget(struct gs_commit_feed *feed, uint64_t position) {
    if (feed != NULL) {
        pthread_mutex_lock(&feed->lock);
        evict_up_to(feed, position < feed->held_position ? position : feed->held_position);
        pthread_mutex_unlock(&feed->lock);
    }
}

void gs_commit_feed_reset(struct gs_commit_feed *feed) {
    gs_commit_feed_interrupt(feed);
    gs_fed_commit_release(feed->in_flight);
    feed->in_flight = NULL;
    pthread_mutex_lock(&feed->lock);
    evict_up_to(feed, UINT64_MAX);
    feed->window.after = 0;
    feed->held_position = 0;
    pthread_mutex_unlock(&feed->lock);
}

bool gs_commit_feed_find(struct gs_commit_feed *feed, uint64_t position, const gs_origin *origin, uint64_t seq,
                         struct gs_fed_record *ret_record) {
    pthread_mutex_lock(&feed->lock);
    const uint64_t first = feed->window.after + 1;
    const uint32_t count = feed->window.count;
    const bool is_inside = position >= first && position - first < count;
    const uint64_t start = count + (is_inside ? position - first : 0);
    const struct gs_fed_record *found = origin == NULL && is_inside ? record_at(feed, position) : NULL;
    for (uint32_t i = 1; origin != NULL && found == NULL && i <= count; i++) { /* in both directions by turns */
        const struct gs_fed_record *it =
            record_at(feed, first + ((i % 2 == 0 ? start + (i / 2) : start - (i / 2)) % count));
        found =
            it->row.first_seq <= seq && seq <= it->row.last_seq && gs_origin_equal(&it->row.origin, origin) ? it : NULL;
    }
    if (found != NULL) {
        *ret_record = (struct gs_fed_record){found->row, gs_fed_commit_retain(found->commit)};
    }
    pthread_mutex_unlock(&feed->lock);
    return found != NULL;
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

/* Returns true if the queue has taken the caller's reference. */
static bool publish(struct gs_commit_feed *feed, struct gs_fed_commit *commit) {
    const size_t bytes = gs_fed_commit_bytes(commit);
    pthread_mutex_lock(&feed->lock);
    if (feed->window.after + feed->window.count + 1 < commit->position) {
        evict_up_to(feed, commit->position - 1);
    }
    if (feed->window.after + feed->window.count + 1 == commit->position && bytes <= GS_COMMIT_FEED_BYTES_MAX) {
        add_to_window(feed, commit);
    }
    const bool is_queued = feed->has_consumer && !commit->lacks_priors &&
                           feed->bytes + bytes <= (size_t)gs_commit_feed_backlog_windows() * GS_COMMIT_FEED_BYTES_MAX;
    if (is_queued) {
        *(feed->last != NULL ? &feed->last->next : &feed->first) = commit;
        feed->last = commit;
        feed->bytes += bytes;
    }
    pthread_mutex_unlock(&feed->lock);
    return is_queued;
}

void gs_commit_feed_stored(struct gs_commit_feed *feed) {
    if (feed->in_flight == NULL || !publish(feed, feed->in_flight)) {
        gs_fed_commit_release(feed->in_flight);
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
