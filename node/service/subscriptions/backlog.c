#include "node/service/subscriptions/backlog.h"

#include <string.h>

static void merge_pairs(struct gs_backlog_count *count) {
    count->bucket_count = GS_BACKLOG_BUCKETS / 2;
    for (size_t i = 0; i < count->bucket_count; i++) {
        uint64_t events = count->buckets[2 * i].events + count->buckets[2 * i + 1].events;
        count->buckets[i].position = count->buckets[2 * i + 1].position;
        count->buckets[i].events = events;
    }
    count->bucket_events = count->events / count->bucket_count;
}

void gs_backlog_count_add(struct gs_backlog_count *count, uint64_t events) {
    if (events > 0) {
        if (count->bucket_count == GS_BACKLOG_BUCKETS) {
            merge_pairs(count);
        }
        if (count->bucket_count == 0 || count->buckets[count->bucket_count - 1].events >= count->bucket_events) {
            count->buckets[count->bucket_count++].events = 0;
        }
        count->buckets[count->bucket_count - 1].position = count->position;
        count->buckets[count->bucket_count - 1].events += events;
        count->events += events;
    }
    count->position++;
    count->event = 0;
}

void gs_backlog_count_meet(struct gs_backlog_count *count, uint64_t position) {
    if (position < count->position && count->bucket_count > 0 && count->buckets[0].events > 0) {
        count->buckets[0].events--;
        count->events--;
    }
}

uint64_t gs_backlog_count_pass(struct gs_backlog_count *count, uint64_t position) {
    uint64_t gone = 0;
    uint32_t passed = 0;
    while (passed < count->bucket_count && count->buckets[passed].position < position) {
        gone += count->buckets[passed++].events;
    }
    if (passed > 0) {
        count->bucket_count -= passed;
        memmove(count->buckets, count->buckets + passed, count->bucket_count * sizeof *count->buckets);
        count->events -= gone;
        count->bucket_events = count->bucket_count > 0 ? count->bucket_events : 0;
    }
    return gone;
}
