/* Counts a subscription's unread events by their position in the log.
 *
 * After retention has removed a record, only this count shows whether the record matched the subscription. An event is
 * lost if it was counted but the subscription passed its position without reading it. Memory is constant, because a
 * long backlog uses coarser buckets. That delays the report of a loss until its bucket is passed, but does not change
 * the reported number. This module does no I/O. */
#ifndef GS_NODE_SUBSCRIPTIONS_BACKLOG_H
#define GS_NODE_SUBSCRIPTIONS_BACKLOG_H

#include <stdint.h>

enum { GS_BACKLOG_BUCKETS = 256 };

/* The number of a subscription's unread events, in buckets by log position. Zero-initialize this struct. */
struct gs_backlog_count {
    uint64_t position, event; /* the log record, and the event in it, at which counting continues */
    uint64_t events;          /* the number of events that were counted but not yet read */
    uint64_t missed_position; /* the last record that was removed before it was counted */
    uint64_t bucket_events;   /* the number of events at which a bucket is full */
    uint32_t bucket_count;
    struct {
        uint64_t position; /* the position of the bucket's last record */
        uint64_t events;
    } buckets[GS_BACKLOG_BUCKETS];
};

/* Adds the number of matching events in the record at count->position, and advances to the next record. */
void gs_backlog_count_add(struct gs_backlog_count *count, uint64_t events);
/* Records that the subscription has read its next event, which is at `position`. */
void gs_backlog_count_meet(struct gs_backlog_count *count, uint64_t position);
/* Records that the subscription has advanced to the log record at `position`. Returns how many events it has lost:
 * events before that position that were counted, but that retention removed before they were read. */
uint64_t gs_backlog_count_pass(struct gs_backlog_count *count, uint64_t position);

#endif
