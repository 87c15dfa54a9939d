/* The events that wait for a subscription, counted by position in the log.
 *
 * A removed record no longer says whom it concerned. The count does: events that were counted, and not met by the time
 * the subscription has read past them, are gone. Memory is constant: a long backlog is counted in coarser buckets,
 * which delays the report of a loss until its bucket is passed, and does not change its size. Pure. */
#ifndef GS_NODE_SUBSCRIPTIONS_BACKLOG_H
#define GS_NODE_SUBSCRIPTIONS_BACKLOG_H

#include <stdint.h>

enum { GS_BACKLOG_BUCKETS = 256 };

/* Zero-initialise. */
struct gs_backlog_count {
    uint64_t position, event; /* where counting goes on */
    uint64_t events;          /* counted and not met */
    uint64_t missed_position; /* the last record that was removed before it was counted */
    uint64_t bucket_events;   /* a bucket with this many takes no more */
    uint32_t bucket_count;
    struct {
        uint64_t position; /* of its last record */
        uint64_t events;
    } buckets[GS_BACKLOG_BUCKETS];
};

/* The record at `position` has this many events for the subscription; counting goes on behind it. */
void gs_backlog_count_add(struct gs_backlog_count *count, uint64_t events);
/* The subscription has met its next event, at this place. */
void gs_backlog_count_meet(struct gs_backlog_count *count, uint64_t position);
/* The subscription has read everything before `position`. Returns how many counted events it did not meet. */
uint64_t gs_backlog_count_pass(struct gs_backlog_count *count, uint64_t position);

#endif
